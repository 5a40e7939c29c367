// The WAL files in which one timeline ends and the next one begins.
//
// Each of the two timelines has such a file, and they are the same up to the place where the timelines part.
// PostgreSQL reads the old timeline's last records from the new timeline's file, for itself and for its
// standbys. But it does not make sure that this file is there and has them.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/postgres_state.h"
#include "lib/base/lsn.h"
#include "lib/base/result.h"

namespace pgherd::postgres {

// A standby receives the first file of a new timeline from its beginning. If that is interrupted, the
// half-filled file hides WAL that the standby has: it does not start any more, and crashes in a promotion.
// This fills such files up from those of the timeline before. The server may run: it would write the same.
Status complete_first_wal_files(const std::string& data_dir);

// A WAL receiver reuses a truncated file as it is, and replay then fails on its last page again and again.
// This extends such files with zeros, except those that wait to be archived. The server must be down.
Status extend_short_wal_files(const std::string& data_dir);

// The name of the file that has this position.
Result<std::string> wal_file_name(const std::string& data_dir, WalPosition position);

// See ControlData::to_recover. What cannot be read does not count.
std::uint64_t wal_to_recover(const std::string& data_dir, Lsn redo);

using Switchpoints =
    std::vector<std::pair<Timeline, Lsn>>;  // where each earlier timeline ended, oldest first

// Whether the WAL of this stopped instance ends exactly where the other history has left its timeline. Then
// no page here has a change that the other one lacks, as PostgreSQL writes the WAL first. In doubt: no.
bool continues_wal_of(const std::string& data_dir, const ControlData& control, const Switchpoints& other);

// The files here that lie wholly before the place where the two histories part, and so are the same in both.
Result<std::vector<std::string>> common_wal_files(const std::string& data_dir, const ControlData& control,
                                                  Switchpoints other, Timeline others_timeline);

// The files beyond the end of the WAL, which PostgreSQL keeps for reuse. The next two are left out: a WAL
// receiver may be about to write them.
Result<std::vector<std::string>> spare_wal_files(const std::string& data_dir);

// The files of earlier timelines that were never written. A standby that replays an earlier timeline
// preallocates them under its name. A primary would archive them, and pgBackRest then refuses all later WAL.
Result<std::vector<std::string>> unwritten_wal_files(const std::string& data_dir);

struct WalCopy {
    std::string from, to;  // names in pg_wal
};
// The files that a standby on an earlier timeline asks this promoted server for, and that are not there.
// Either the promotion has renamed one to NAME.partial, or this server has no record of that timeline.
Result<std::vector<WalCopy>> missing_wal_files(const std::string& data_dir);

}  // namespace pgherd::postgres
