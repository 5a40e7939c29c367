// Whether a member that is told to end may begin with that.
//
// Members that leave for good, as when a cluster is scaled down, must not take the right to lead with them.
// So a member goes on as usual for a moment if one that stays could not lead without it.
#include <algorithm>

#include "ha/facts.h"

namespace pgherd::ha {

namespace {

constexpr Duration kLongestStay = std::chrono::seconds(5);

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
        votes += voter && voter->running();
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

}  // namespace

void derive_ending(Facts& f) {
    const auto& told = f.seen.asked.to_end;
    f.ends = told && (f.now >= *told + kLongestStay || !is_needed(f));
}

}  // namespace pgherd::ha
