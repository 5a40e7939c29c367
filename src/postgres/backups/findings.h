// Damage that was found in a repository.
//
// A backup, a verification or a restore that finds damage records it in the archive, as one small file for
// each backup or WAL segment. So every member knows of it, and so does a new cluster. Nothing is deleted
// because of a finding, which may be wrong: the damaged part leaves the recovery window, no backup builds on
// it, and a restore tries it last.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "postgres/backups/catalog.h"

namespace pgherd::care {

// The subject follows it in the name of the file: the label of a backup, or the name of a segment.
inline constexpr std::string_view kFindingPrefix = "pgherd-damaged-";

std::string write_finding(const Damage& finding);
Damage read_finding(std::string_view text);  // a text that cannot be read gives a general reason

// Marks the subjects of the repository's findings, and the backups that build on a suspect one.
void apply_findings(Repository& repository);
// The subjects that have expired.
std::vector<std::string> expired_findings(const Repository& repository);

// By subject, what `pgbackrest verify --log-level-console=info` reports of the backups and segments that the
// repository still has, and that are not known to be damaged.
std::map<std::string, Damage> findings_in(std::string_view log, const Repository& repository);

// A segment that a repository needs, and lacks or has damaged.
struct WalRepair {
    WalFile file;
    std::vector<int> sources;  // the other repositories that have it
};
// The newest first, because they serve the most likely targets. A missing segment is listed only if another
// repository has it.
std::vector<WalRepair> wal_repairs(const Repository& repository, const std::vector<Repository>& all);

}  // namespace pgherd::care
