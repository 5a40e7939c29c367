// Whether an orderly stop of PostgreSQL still has to wait for poolers and gateways.
//
// Both hear of the stop through this member's record in the store, and answer over the REST API. Each kind
// has its own time limit, counted from the same moment. A standby waits only for gateways. Before a
// switchover or a restart, the gateways also get time to prepare.
#include <algorithm>

#include "agent/ha/facts.h"

namespace pgherd::ha {

namespace {

// The wait is withdrawn as soon as the stop has begun or is no longer planned.
void forget_finished_wait(Facts& f, bool switchover_due) {
    Memory& m = f.memory;
    const Asked& asked = f.seen.asked;
    if (asked.to_end || asked.to_restart) return;
    const bool primary_stops = switchover_due || f.upgrade.holds || f.site.leaves;
    if (!primary_stops) m.checkpoint_made.reset();
    if (asked.to_reinitialize || (primary_stops && !f.standby)) return;
    m.preparation.reset();
    m.poolers_asked.reset();
    m.poolers_done.reset();
}

// Zero if every pooler holds its clients.
Duration patience_for_poolers(const Facts& f) {
    const bool missing = std::ranges::any_of(f.view.members, [&](const auto& entry) {
        return !entry.second.proxy_url.empty() && !f.seen.poolers_that_hold.contains(entry.first);
    });
    return missing && !f.standby ? f.seen.pooler_patience : Duration::zero();
}

// A standby that waits takes no part in an election, so it waits only while none is in sight.
bool standby_can_wait(const Facts& f) {
    const bool led = f.another_leads ? f.seen.pulse == Pulse::heard : f.standby_cluster && f.lock_held;
    return f.standby && led;
}

}  // namespace

void derive_clients(Facts& f) {
    Memory& m = f.memory;
    const auto& request = f.view.failover;
    const bool due = request && !request->empty() && is_due(*request, f.seen.config, f.seen.wall);
    forget_finished_wait(f, due);
    f.patience_ends =
        m.poolers_asked.value_or(f.now) + std::max(patience_for_poolers(f), f.seen.gateway_patience);
    if (m.poolers_asked && !m.poolers_done && f.now >= f.patience_ends) m.poolers_done = f.now;
    // Without the store nobody hears that there is something to wait for.
    const bool waits = f.now < f.patience_ends && !m.poolers_done && f.seen.store_ok;
    f.wait_for_poolers = waits && f.primary && f.lock_held;
    f.standby_waits = waits && standby_can_wait(f);
    f.gateways_are_awaited = f.now < m.poolers_asked.value_or(f.now) + f.seen.gateway_patience;
    f.preparation_ends = (m.preparation ? m.preparation->since : f.now) + f.seen.preparation_patience;
    f.gateways_prepare =
        f.now < f.preparation_ends && !m.poolers_asked && f.seen.store_ok && f.primary && f.lock_held;
    f.checkpoint_first = f.seen.pg.primary() && f.lock_held && f.seen.store_ok && !m.poolers_asked &&
                         !m.checkpoint_made && (f.wait_for_poolers || (due && !request->leader.empty()));
}

}  // namespace pgherd::ha
