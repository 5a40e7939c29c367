#include "agent/site/terms.h"

#include <algorithm>
#include <utility>

namespace pgherd::site {
namespace {

constexpr std::size_t kMostAddresses = 12;
// The other site may go on with failovers of its own. These numbers are left to it, for each term skipped.
constexpr std::uint32_t kTimelinesLeft = 16;

}  // namespace

std::int64_t latest_known_term_of_other(const SiteState& state) {
    if (state.rival) return state.rival->number;
    // The other site may have missed a handover, and have begun the same term by a failover.
    if (!state.is_primary()) return state.term.number - (state.term.forced ? 0 : 1);
    if (state.term_is_shared || !state.term.forced) return state.term.number - 1;
    return state.term.overrules.value_or(0);
}

std::string wish_in_force(const SiteState& state, const SiteWish& wish) {
    return wish.primary == state.outdated_wish ? "" : wish.primary;
}

SiteState enter_term(SiteState state, SiteTerm term, const SiteWish& wish) {
    state.term = std::move(term);
    state.term_is_shared = false;
    state.rival.reset();
    state.requested.reset();
    state.leaving = {};
    state.outdated_wish = wish.primary == state.term.primary ? "" : wish.primary;
    return state;
}

SiteState follow_term(SiteState state, const SiteTerm& term, const SiteWish& wish, SystemId own) {
    if (state.conflicts_with(term)) {
        if (!state.rival || state.rival->number < term.number) state.rival = term;
        return state;
    }
    // The other site has failed over while this one was handing over to it.
    const bool overtaken = term.number == state.term.number && term.forced && !state.term.forced;
    if (term.number <= state.term.number && !overtaken) return state;
    if (term.primary == state.name && term.system_id != own) return state;
    state = enter_term(std::move(state), term, wish);
    state.term_is_shared = true;
    return state;
}

SiteState note_other_site(SiteState state, const SiteReport& other) {
    // A member that is away for a moment keeps its place, so that the configuration does not change for it.
    for (const std::string& address : other.addresses)
        if (std::ranges::count(state.addresses, address) == 0) state.addresses.push_back(address);
    for (auto at = state.addresses.begin();
         state.addresses.size() > kMostAddresses && at != state.addresses.end();)
        at = std::ranges::count(other.addresses, *at) == 0 ? state.addresses.erase(at) : at + 1;
    state.server = other.server;
    state.other_streams = other.streams;
    state.other_sends_accounts = other.accounts.has_value();
    if (other.term.number == state.term.number) {
        state.term_is_shared = true;
        state.rival.reset();  // version 0.3 follows the higher term without asking
    }
    if (other.takes_writes && other.major != 0) state.major = other.major;
    return state;
}

SiteState drop_outdated_requests(SiteState state, const SiteWish& wish, WallTime now) {
    if (state.outdated_wish != wish.primary) state.outdated_wish.clear();
    if (state.requested && now - *state.requested > kRequestLasts) state.requested.reset();
    return state;
}

SiteState fail_over(SiteState state, const SiteWish& wish, OwnData data, const SiteReport* other) {
    const std::int64_t number = state.next_own_term();
    Timeline used = data.used_timeline;
    if (other && other->system_id == data.system_id) used = std::max(used, other->position.timeline);
    for (const SiteTerm& known : {state.term, state.rival.value_or(state.term)})
        if (known.system_id == data.system_id) used = std::max(used, known.used_timeline);
    used.value += kTimelinesLeft * static_cast<std::uint32_t>(number - state.term.number);
    SiteTerm term{.number = number,
                  .primary = state.name,
                  .forced = true,
                  .system_id = data.system_id,
                  .used_timeline = used,
                  .overrules = latest_known_term_of_other(state)};
    return enter_term(std::move(state), std::move(term), wish);
}

}  // namespace pgherd::site
