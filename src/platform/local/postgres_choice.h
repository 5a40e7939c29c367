// Which PostgreSQL a local cluster runs.
//
// A cluster with data keeps the version of that data, whatever is installed later. Its data directories and
// its agents' files tell what it had, so this also holds for the directory of an earlier release.
#pragma once

#include <string>
#include <vector>

#include "platform/local/directory.h"

namespace pgherd::local {

struct FormerPostgres {
    int major = 0;    // 0 = there is no data yet
    std::string bin;  // of the last start; empty = unknown
    std::vector<int> upgraded_from = {};
};
FormerPostgres former_postgres(const Directory& directory);

// The directory of the programs: `option` (--postgres-bin) if it is given; otherwise the former ones, those
// of the version, or for a new cluster the newest below /usr/lib/postgresql or those on PATH. `major`: the
// document's; 0 = any. It is an error if the data, the document and the programs differ in their versions,
// but a document may still name a version that the cluster was upgraded from.
Result<std::string> choose_postgres(const std::string& option, int major, const FormerPostgres& former);

}  // namespace pgherd::local
