// Backups: what pgBackRest has, which backup is due, and from which one a moment can be restored.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/cluster.h"
#include "cluster/spec/care.h"
#include "lib/base/lsn.h"
#include "lib/base/time.h"

namespace pgherd::care {

enum class BackupKind { full, differential, incremental };
std::string_view to_string(BackupKind kind);  // "full"
// Also pgBackRest's short words: "diff", "incr".
std::optional<BackupKind> parse_backup_kind(std::string_view word);

struct BackupSeen {
    std::string label;   // "20261217-212827F"
    int repository = 1;  // pgBackRest counts them from 1
    BackupKind kind = BackupKind::full;
    WallTime began;
    WallTime ended;
    WalPosition end;          // from here on it is consistent
    std::string last_file;    // of the WAL that it needs: "000000010000000000000002"
    std::int64_t size = 0;    // of the database, in bytes
    std::int64_t stored = 0;  // what this backup has added to the repository
    bool damaged = false;     // pgBackRest found pages with a wrong checksum
};

// What the repositories hold for one cluster.
struct Inventory {
    struct Repository {
        int number = 1;
        bool has_stanza = false;  // it knows this cluster
        std::string trouble;      // why it cannot be read; empty = it can
    };
    std::vector<Repository> repositories;
    std::vector<BackupSeen> backups;  // the oldest first
    std::string archive;              // the place of the newest WAL: "15-1"; empty = nothing was archived
};

// What is wrong with the repositories, for people; empty = each can be used.
std::string trouble_of(const Inventory& inventory);
// Whether one of them can be used. The others may be away: each has everything.
bool is_usable(const Inventory& inventory);

// `output`: of `pgbackrest info --output=json` for one stanza.
Result<Inventory> read_inventory(std::string_view output);

// Whether a moment of the schedule (a line of cron) has passed since `latest`. `shift` is what the clock of
// the schedule is ahead of UTC.
bool is_due(const std::string& schedule, std::optional<WallTime> latest, WallTime now, Duration shift = {});
// How much later than others this cluster begins: a part of `jitter` that depends on its name alone.
Duration delay_of(std::string_view cluster, Duration jitter);

// The newest timeline in the archive of a cluster, from the names that it has there: "0000000200000000",
// "00000003.history". 1 if there are none.
Timeline newest_timeline(std::string_view names);

struct DueBackup {
    int repository = 1;
    BackupKind kind = BackupKind::full;
    std::string_view why;
};
// The backup that should begin now. `lost`: the last WAL file that was thrown away, or nothing. What comes
// after it can be restored only from a later backup.
std::optional<DueBackup> due_backup(const BackupWish& wish, const Inventory& inventory, WallTime now,
                                    std::string_view lost, Duration shift = {});
// The last WAL file that pgBackRest has thrown away, as its log tells; empty = none.
std::string last_lost_file(std::string_view log);

// The moment that a restore brings back.
struct Target {
    enum class Kind { latest, time, lsn, transaction, name };
    Kind kind = Kind::latest;
    std::string text;  // as PostgreSQL reads it
    WallTime time;     // of a time
    Lsn lsn;           // of an LSN
};
// "latest", "2026-12-17 21:30:00+01", "0/3000060", a number of a transaction, or the name of a restore point.
Result<Target> parse_target(std::string_view text);

// The backups from which the target may be reached, the best first. There are several only if nobody can
// tell before a recovery where the target is. `position`: of the primary now; `history`: where its earlier
// timelines ended. A backup of a history that was left is of no use.
Result<std::vector<BackupSeen>> backups_for(const Target& target, const Inventory& inventory,
                                            WalPosition position, const std::vector<HistoryLine>& history,
                                            WallTime now);

// The recovery settings of PostgreSQL that lead to the target and end there.
std::map<std::string, std::string> recovery_settings(const Target& target, Timeline timeline);

}  // namespace pgherd::care
