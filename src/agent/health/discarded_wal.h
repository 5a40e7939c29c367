// The commits that a rewind has discarded on a member, which its record reports for a day.
#pragma once

#include <optional>
#include <string>

#include "agent/health/verdict.h"

namespace pgherd::health {

// See PostgresState::discarded_wal.
void note_discarded_wal(Member& record, const std::string& text);

// A warning, unless replication is synchronous: then a commit that is in flight at a failover ends this way.
std::optional<Check> check_discarded_wal(const ClusterView& view, const MemberName& name);

}  // namespace pgherd::health
