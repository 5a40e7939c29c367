// Whether the store can be believed, and whose word it takes to put it right (docs/internals/ha.md, "When the
// store has lost its records").
#include <algorithm>
#include <ranges>

#include "agent/ha/facts.h"
#include "agent/ha/slots.h"

namespace pgherd::ha {

namespace {

constexpr Duration kUpstreamIsFresh = std::chrono::seconds(10);

const PeerAnswer* recent_answer(const Facts& f, const MemberName& name) {
    const auto found = f.seen.peers.answers.find(name);
    const bool answered = found != f.seen.peers.answers.end() && found->second.reachable;
    return answered && round_is_fresh(f) ? &found->second : nullptr;
}

// The record of a member may be from before the loss, unless it has the number of this one.
bool has_no_data(const Facts& f, const MemberName& name) {
    const Member* member = f.view.member(name);
    return member && member->role == Role::uninitialized && member->era == f.view.era.number;
}

// An absent member that may not lead is known only by its slot.
bool every_slot_has_a_member(const Facts& f) {
    return std::ranges::all_of(f.view.status.retain_slots, [&](const std::string& slot) {
        return std::ranges::contains(std::views::keys(f.view.members), slot, slot_name);
    });
}

// A timeline that nobody recalls was made by a leader that nobody recalls.
bool is_recalled(const Facts& f, Timeline timeline) {
    return f.standby_cluster || !f.view.claim.timeline.known() || timeline <= f.view.claim.timeline;
}

// It is a standby, has told what it recalls, and does nothing any more because of the former records. A
// member of Patroni or of an older pgherd recalls nothing, and must at least use the same store.
bool has_spoken(const Facts& f, const MemberName& name) {
    const PeerAnswer* answer = recent_answer(f, name);
    if (!answer || !answer->in_recovery || !is_recalled(f, answer->position.timeline)) return false;
    return answer->era ? answer->era == f.view.era.number : f.view.member(name) != nullptr;
}

// The next leader after the recalled one is a member that is recalled with it, and recalls that itself. So
// when all of them have spoken, the newest records are known. A member of `sync` that has lost its data may
// have lost that knowledge and commits with it. A member that is in the store now is asked even if nobody
// recalls it, because it may have led while the others were away.
void miss_witnesses(Facts& f) {
    std::vector<MemberName> all = f.seen.doubt->witnesses;
    for (const auto& [name, member] : f.view.members)
        if (member.tags.may_lead() && std::ranges::count(all, name) == 0) all.push_back(name);
    for (const MemberName& name : all) {
        const bool had_commits = f.view.sync.leader == name || f.view.sync.contains(name);
        if (name != f.self() && !has_spoken(f, name) && (had_commits || !has_no_data(f, name)))
            f.doubt.missing.push_back(name);
    }
}

// A primary that still runs has had its lease all the time. It can have been replaced only before the end of
// that, and then one of any so many voters has left it (failsafe.h).
bool voters_have_stayed(const Facts& f) {
    const auto stayed =
        std::ranges::count_if(f.view.sync.standbys, [&](const auto& name) { return has_spoken(f, name); });
    return stayed >= confirmations_needed(f.view.sync).value_or(0);
}

void judge_witnesses(Facts& f) {
    const Doubt& doubt = *f.seen.doubt;
    DoubtFacts& facts = f.doubt;
    miss_witnesses(f);
    for (const auto& [name, answer] : f.seen.peers.answers) {
        if (!recent_answer(f, name)) continue;
        if (!answer.in_recovery) facts.primary = name;
        if (answer.newer_config && !f.view.config_revision && !f.primary) facts.better_informed = name;
    }
    const bool still_leads = f.primary && !f.paused && doubt.last_leader == f.self();
    const bool all_spoke =
        !doubt.witnesses.empty() && facts.missing.empty() && is_recalled(f, f.position.timeline);
    // A promotion that an earlier agent has begun may end late, but not after the lease.
    facts.leases_ended = f.now >= doubt.since + f.seen.config.ttl;
    // A failover gives up the members that are unreachable, not a primary whose answer is still on its way.
    const bool all_asked = f.seen.peers.complete && round_is_fresh(f);
    const bool may_go_on =
        (all_spoke && (f.primary || facts.leases_ended)) || (f.forced && all_asked && facts.leases_ended);
    facts.replaced = f.primary && !f.paused && !doubt.last_leader.empty() && !still_leads;
    facts.settled = !facts.primary && (may_go_on || (still_leads && voters_have_stayed(f)));
    const PeerAnswer* leader = recent_answer(f, doubt.last_leader);
    facts.leader_recalls = doubt.last_leader == f.self() ? doubt.first_hand : leader && leader->recalls;
    const auto without_data = [&](const MemberName& name) { return has_no_data(f, name); };
    facts.nobody_has_data =
        doubt.store_is_empty && !doubt.witnesses.empty() && without_data(f.self()) &&
        std::ranges::all_of(doubt.witnesses, without_data) && every_slot_has_a_member(f) &&
        std::ranges::all_of(f.view.members, [&](const auto& entry) { return without_data(entry.first); });
}

void judge_upstream(Facts& f) {
    const PostgresState& pg = f.seen.pg;
    DoubtFacts& facts = f.doubt;
    if (!f.unlocked || !f.seen.former_upstream) return;
    const bool is_new = !f.seen.knows_store && (!f.view.initialize || f.seen.former_upstream->member.empty());
    facts.upstream_unguarded = (is_new || f.memory.leader_may_be_paused) && f.data_valid &&
                               pg.standby_configured && !pg.unregistered && !f.wrong_system &&
                               !f.standby_cluster && !f.paused;
    const auto& answer = f.seen.upstream;
    facts.upstream_asked =
        answer && answer->member == former_upstream() && f.now - answer->at < kUpstreamIsFresh;
    if (!facts.upstream_asked) return;
    // Whoever refuses the login lives, and may be a primary.
    const bool is_primary = answer->ok && answer->system_id == f.system_id && !answer->in_recovery;
    const bool may_be_primary = !answer->ok && (!answer->silent || pg.streaming());
    facts.upstream_leads = is_primary || (may_be_primary && !f.forced);
}

}  // namespace

void derive_doubt(Facts& f) {
    if (f.seen.doubt)
        judge_witnesses(f);
    else
        judge_upstream(f);
    // Who wins the lock has just asked the others. Who finds it in the store has not.
    if (f.lock_recorded && !f.lock_held) f.memory.lock_unchecked = true;
    if (!f.lock_recorded || (f.lock_held && (f.race.asked_lately || f.race.others.empty())))
        f.memory.lock_unchecked = false;
}

}  // namespace pgherd::ha
