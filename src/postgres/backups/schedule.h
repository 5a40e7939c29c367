// Which backup is due, and which ones expire.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/spec/care.h"
#include "postgres/backups/catalog.h"

namespace pgherd::care {

// Whether a moment of the schedule (a line of cron) has passed since `latest`. `shift` is what the clock of
// the schedule is ahead of UTC.
bool is_due(const std::string& schedule, std::optional<WallTime> latest, WallTime now, Duration shift = {});
// How much later than others this cluster begins: a part of `jitter` that depends on its name alone.
Duration delay_of(std::string_view cluster, Duration jitter);

struct DueBackup {
    BackupKind kind = BackupKind::full;
    std::string why;
    bool replaces = false;  // a damaged one
};
// The backup that should begin now. `broken` says why no backup leads to the present, if more WAL will not
// mend that.
std::optional<DueBackup> due_backup(const BackupWish& wish, const Repository& repository, WallTime now,
                                    std::string_view broken, Duration shift = {});
// `wanted`, or a full backup if there is none to build on.
BackupKind possible_kind(BackupKind wanted, const Repository& repository);
// The retention period for `pgbackrest expire`. It is longer than `keep` if the recovery window depends on an
// older backup. Nothing may expire while the present version has no good full backup.
std::optional<std::int64_t> retention_days(Duration keep, const Repository& repository, WallTime now);

}  // namespace pgherd::care
