// How far a primary has acknowledged commits, by the rule with which PostgreSQL releases them.
#include <algorithm>
#include <functional>
#include <utility>

#include "agent/syncrep/syncrep.h"

namespace pgherd::syncrep {

namespace {

// WAL is flushed and sent up to the end of a record or of a page. A restarted server tells the end of its
// last whole record, so it would never reach a position inside of one.
bool may_be_inside_a_record(Lsn lsn) {
    constexpr std::uint64_t kSmallestPage = 1024;
    return lsn.value % kSmallestPage == 0;
}

Lsn confirmed_by_standbys(const PostgresState& pg, int count) {
    std::vector<Lsn> confirmed;
    for (const ReplicationRow& row : pg.replication)
        if (row.streams() && (row.sync_state == "sync" || row.sync_state == "quorum"))
            confirmed.push_back(may_be_inside_a_record(row.flush_lsn) ? row.replay_lsn : row.flush_lsn);
    if (count < 1 || std::cmp_less(confirmed.size(), count)) return {};
    std::ranges::sort(confirmed, std::greater{});
    return confirmed[static_cast<std::size_t>(count) - 1];
}

}  // namespace

std::optional<WalPosition> acknowledged_position(const PostgresState& pg) {
    const SyncNames names = parse_names(pg.synchronous_standby_names);
    const Lsn own = may_be_inside_a_record(pg.position) ? Lsn{} : pg.position;
    Lsn lsn = names.method == SyncNames::Method::none ? own : confirmed_by_standbys(pg, names.count);
    // The standbys' positions are read a moment after the primary's.
    if (lsn > pg.position) lsn = own;
    const auto& history = pg.timeline_history;
    const bool on_this_timeline = history.empty() ? pg.timeline == Timeline{1} : lsn > history.back().lsn;
    if (!pg.primary() || !lsn.valid() || !on_this_timeline) return std::nullopt;
    return WalPosition{pg.timeline, lsn};
}

}  // namespace pgherd::syncrep
