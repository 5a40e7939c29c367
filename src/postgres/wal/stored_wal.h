// What the WAL on an instance's disk really holds, read record by record. These calls may take seconds.
//
// The instance's own history is that of the newest timeline of which it has a record. A history file alone
// does not count: a standby fetches those of timelines that it cannot follow, too.
#pragma once

#include <string>

#include "cluster/ports/postgres.h"
#include "postgres/wal/wal_files.h"

namespace pgherd::postgres {

// See Postgres::read_wal.
Result<WalOnDisk> read_stored_wal(const std::string& data_dir, const ControlData& control,
                                  WalPosition acknowledged);

// See UpstreamHistory::own_commits_on. WAL that is no longer here is assumed to have had commits.
Result<Timeline> timeline_with_own_commits(const std::string& data_dir, const Switchpoints& other,
                                           Timeline others_timeline);

enum class Surplus {
    none,
    unknown,           // it is ahead on the same timeline, or lacks the WAL that would tell
    diverged_commits,  // see UpstreamHistory::own_commits_on
};
// What a stopped instance has that another server of the same cluster lacks.
Result<Surplus> surplus_over(const std::string& data_dir, const ControlData& control,
                             const UpstreamHistory& other);

// The intact WAL of this instance that another history lacks.
struct OwnWal {
    Lsn fork;
    Lsn end;
    std::uint64_t commits = 0;
    std::vector<std::string> files;  // names in pg_wal, oldest first
};
Result<OwnWal> read_wal_beyond_fork(const std::string& data_dir, const Switchpoints& other,
                                    Timeline others_timeline);

// Whether the newest history file is of a timeline that branches off before the end of the instance's WAL.
// A standby that lacks that timeline's WAL replays its own past the fork, and then asks for that timeline.
Result<bool> has_wal_past_newest_fork(const std::string& data_dir);
// Removes the history files of later timelines than the instance's own, so that a standby does not
// switch to one of them.
Status forget_later_timelines(const std::string& data_dir);
// Whether the newest history file branches off before the last restartpoint. A standby then refuses to start,
// or waits forever for the WAL file with its checkpoint.
Result<bool> is_newest_timeline_unreachable(const std::string& data_dir, const ControlData& control);
// Removes history files until the newest one is reachable.
Status forget_unreachable_timelines(const std::string& data_dir, const ControlData& control);

}  // namespace pgherd::postgres
