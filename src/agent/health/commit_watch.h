// Notices that the commits of a primary wait for synchronous standbys.
//
// A standby that has ended leaves pg_stat_replication at once. One that hangs, or whose link is cut, stays
// there until wal_sender_timeout, and only its position tells: it no longer moves.
#pragma once

#include "cluster/model/postgres_state.h"
#include "lib/base/time.h"

namespace pgherd::health {

class CommitWatch {
  public:
    // For so long no commit may be confirmed. It is more than the time between two looks at PostgreSQL.
    static constexpr Duration kPatience = std::chrono::seconds(3);

    // Called with every observation.
    void see(const PostgresState& pg, Instant now);
    bool waiting() const { return waiting_; }

  private:
    Lsn confirmed_;
    Instant since_;  // when standbys last confirmed something, or had nothing to confirm
    bool was_primary_ = false;
    bool waiting_ = false;
};

}  // namespace pgherd::health
