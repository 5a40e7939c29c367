// The data files of another member, read through its PostgreSQL with the functions that pg_rewind uses.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "steward/core/situation.h"
#include "steward/core/tools.h"
#include "steward/policy/damage.h"

namespace pgherd::steward {

// A streaming standby compares itself with the leader, and the leader with the standby that lags least. Null
// if there is no such member.
const api::ClusterMember* choose_peer(const Situation& now);
Async<std::unique_ptr<sql::Connection>> log_in_to_peer(const Tools& tools, api::ClusterMember peer);

struct WalProgress {
    Lsn position;  // flushed on a primary, replayed on a standby
    Lsn redo;      // of the latest checkpoint or restartpoint
};
// Of this member's own server; `redo` needs a superuser.
Async<WalProgress> read_own_progress(sql::Connection& session);
Async<Lsn> read_peer_position(sql::Connection& peer);

// A text that changes when rows are written outside the templates, or a database is created. Empty if this
// server does not count writes, as on a standby. It may lag by some seconds.
Async<std::string> read_write_counts(sql::Connection& session);

// Those of the databases and of the shared catalogs, relative to the data directory.
Async<std::vector<std::string>> peer_directories(sql::Connection& peer, int major);
Async<care::FileSizes> peer_sizes(sql::Connection& peer, std::string directory);
Async<bool> peer_has_file(sql::Connection& peer, std::string path);
// One for each suspect. Only their headers are read, so none is `corrupt`.
Async<std::vector<care::PageSeen>> peer_pages(sql::Connection& peer,
                                              const std::vector<care::Suspect>& suspects);

}  // namespace pgherd::steward
