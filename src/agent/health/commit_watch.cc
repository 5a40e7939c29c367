#include "agent/health/commit_watch.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <vector>

#include "agent/syncrep/syncrep.h"

namespace pgherd::health {
namespace {

// Up to where commits are acknowledged. Nothing: too few standbys are connected.
std::optional<Lsn> confirmed_position(const PostgresState& pg, bool worked_before) {
    if (!pg.primary() || pg.synchronous_standby_names.empty()) return pg.position;
    std::vector<Lsn> flushed;
    for (const ReplicationRow& row : pg.replication) {
        if (!row.streams()) continue;
        if (row.sync_state == "sync" || row.sync_state == "quorum")
            flushed.push_back(row.flush_lsn);
        else if (worked_before)  // it confirms nothing, but may have been named a moment ago
            flushed.emplace_back();
    }
    const auto needed =
        static_cast<std::size_t>(std::max(1, syncrep::parse_names(pg.synchronous_standby_names).count));
    if (flushed.size() < needed) return std::nullopt;
    std::ranges::sort(flushed, std::greater{});
    return flushed[needed - 1];
}

}  // namespace

void CommitWatch::see(const PostgresState& pg, Instant now) {
    const std::optional<Lsn> confirmed = confirmed_position(pg, was_primary_ && !waiting_);
    was_primary_ = pg.primary();
    if (!confirmed || *confirmed >= pg.position || *confirmed != confirmed_) since_ = now;
    confirmed_ = confirmed.value_or(Lsn{});
    waiting_ = !confirmed || now - since_ >= kPatience;
}

}  // namespace pgherd::health
