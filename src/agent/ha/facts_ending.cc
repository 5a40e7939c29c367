// Whether a member that is told to end may begin with that.
//
// Members that leave for good, as when a cluster is scaled down, must not take the right to lead with them.
// So a member goes on as usual for a moment if one that stays could not lead without it.
#include <algorithm>

#include "agent/ha/facts.h"

namespace pgherd::ha {

namespace {

constexpr Duration kStay = std::chrono::seconds(5);
constexpr Duration kLongestStay = std::chrono::seconds(25);  // Kubernetes gives a pod 30 by default

// A standby that is told to end publishes the tags nofailover and nosync.
bool is_successor(const Facts& f, const Member& member) {
    const bool there = member.running() || member.state == MemberState::starting;
    return there && member.name != f.self() && member.name != f.view.sync.leader && member.tags.may_lead() &&
           member.tags.may_sync();
}

bool a_successor_has_the_votes(const Facts& f) {
    int votes = 0;
    bool successor = false;
    for (const MemberName& name : f.view.sync.standbys) {
        const Member* voter = f.view.member(name);
        votes += voter && voter->running() && voter->tags.may_sync();
        successor = successor || (voter && is_successor(f, *voter));
    }
    return successor && votes > f.view.sync.quorum;
}

bool is_needed(const Facts& f) {
    if (!f.synchronous || f.paused || !f.seen.store_ok || f.stopping || !(f.primary || f.standby))
        return false;
    if (std::ranges::none_of(f.view.members,
                             [&](const auto& entry) { return is_successor(f, entry.second); }))
        return false;
    if (f.lock_recorded) return f.standby || !a_successor_has_the_votes(f);
    return f.standby && f.view.sync.contains(f.self());
}

// A leader's stop may take long, and the votes are counted only after it.
bool vote_is_near(const Facts& f) {
    if (f.unlocked) return f.now < f.memory.unlocked_since.value_or(f.now) + kStay;
    const Member* leader = f.view.leader_member();
    return leader && (leader->state == MemberState::stopping || leader->state == MemberState::stopped);
}

}  // namespace

void derive_ending(Facts& f) {
    const auto& told = f.seen.asked.to_end;
    f.ends = told && (f.now >= *told + (vote_is_near(f) ? kLongestStay : kStay) || !is_needed(f));
}

}  // namespace pgherd::ha
