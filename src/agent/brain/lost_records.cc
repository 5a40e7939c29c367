// What the agent observes and forgets when the store has lost records, and what it says of the store.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/brain/agent.h"
#include "agent/ha/failsafe.h"

namespace pgherd::agent {

// The observation is still the one from before the break.
void Agent::forget_revisions() {
    const ha::Observation& seen = state_.seen;
    if (!seen.doubt) former_right_ = {};
    if (memory_.was_primary && seen.pg.running()) {
        const Instant confirmed = seen.config.failsafe_mode ? ha::failsafe_until(seen) : Instant{};
        former_right_ = std::max({former_right_, seen.lock_valid_until, confirmed});
    }
    lease_.forget_revisions();
    questions_.forget_answers();
    publisher_.forget_failsafe_list();
    memory_.left = memory_.leadership = memory_.rewind_for = memory_.request_for = {};
    memory_.restarted_for = memory_.pointed_for = {};
    memory_.lock_unchecked = true;
    found_sync_ = uncertain_sync_ = config_revision_ = std::nullopt;
    sync_attempts_.clear();
}

void Agent::observe_trust() {
    ha::Observation& seen = state_.seen;
    const Recollection& own = state_.recalls = trust_.own();
    const bool doubted = std::exchange(seen.doubt, trust_.doubt()).has_value();
    if (doubted && !seen.doubt) {
        // The answers so far may lack a member that has started since, and it may have the most WAL.
        questions_.forget_answers();
        seen.peers = {};
    }
    if (seen.doubt) {
        seen.doubt->right_until = former_right_;
        // The recalled members may have WAL, so they count as members even before their records are back.
        for (const MemberName& name : seen.doubt->witnesses) seen.last_in_store[name] = seen.now;
    }
    seen.peer_knows_more = trust_.checks_a_rumour();
    seen.knows_store = !own.empty();
    seen.former_voters.clear();
    if (own.names_only)
        for (const auto& [name, url] : own.members) seen.former_voters.push_back(name);

    if (seen.pg.primary()) former_upstream_ = {};
    seen.former_upstream.reset();
    if (former_upstream_.none() || !seen.cluster || (!seen.cluster->unlocked() && !seen.doubt)) return;
    seen.former_upstream = {fmt::format("{}:{}", former_upstream_.host, former_upstream_.port), {}};
    for (const auto& [name, member] : seen.cluster->members)
        if (member.host() == former_upstream_.host && member.port() == former_upstream_.port)
            seen.former_upstream->member = name;
}

void Agent::note_store_trouble() {
    const ha::Observation& seen = state_.seen;
    std::string trouble = store_warning_;
    // A member with data says by its decision whom it waits for.
    if (seen.doubt && seen.now >= seen.doubt->since + seen.config.ttl && !state_.decision.needs_operator)
        trouble = fmt::format(
            "The store has lost records, and no member with data has rewritten them. Start those members. To "
            "create a new cluster instead, stop all agents, delete {}.voters on each member and run pgherd "
            "ctl remove.",
            state_.config.postgres.data_dir);
    if (!mirror_.refusal().empty())
        trouble =
            fmt::format("The store is rejecting writes, so failover is not possible: {}.", mirror_.refusal());
    if (trouble.empty())
        state_.troubles.erase("store");
    else
        state_.troubles["store"] = std::move(trouble);
}

}  // namespace pgherd::agent
