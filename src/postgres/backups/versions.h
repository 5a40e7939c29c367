// The versions of pgBackRest, and what each can do. The source is its release notes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/care.h"
#include "lib/base/result.h"

namespace pgherd::care {

// Fails if this pgBackRest is too old for that major version of PostgreSQL (0 = not known), or for one of the
// repositories. `printed` is the output of `pgbackrest version`.
Status check_pgbackrest(std::string_view printed, int major, const BackupWish& wish);
// With these, `restore` and `expire` do not fail at a backup that has pages with an invalid checksum.
std::vector<std::string> options_to_accept_invalid_pages(std::string_view printed);
// The newest major version of PostgreSQL that this table knows.
int newest_known_postgres();

}  // namespace pgherd::care
