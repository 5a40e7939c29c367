// How a site's state follows the other site's reports, its spec and its administrators.
//
// The steps of a switchover depend on the lock and on PostgreSQL, so they are rules of agent/ha.
#pragma once

#include <string>

#include "cluster/model/site.h"
#include "cluster/spec/care.h"

namespace pgherd::site {

// A switchover that has not begun by then would come as a surprise.
inline constexpr Duration kRequestLasts = std::chrono::minutes(10);

// What a site knows of its own data.
struct OwnData {
    SystemId system_id;      // 0: it has none yet
    Timeline used_timeline;  // the highest
};

// `site.primary`, unless it is outdated.
std::string wish_in_force(const SiteState& state, const SiteWish& wish);

// Any member: takes over a later term, or notes a conflicting one. A site never becomes the primary site with
// other data than the term's.
SiteState follow_term(SiteState state, const SiteTerm& term, const SiteWish& wish, SystemId own);
// The leader: notes what the other site's leader has reported.
SiteState note_other_site(SiteState state, const SiteReport& other);
// The leader: forgets requests and wishes that no longer count.
SiteState drop_outdated_requests(SiteState state, const SiteWish& wish, WallTime now);
// What a failover would overrule now.
std::int64_t latest_known_term_of_other(const SiteState& state);
// Begins a term without the other site. `other` is its last report, however old.
SiteState fail_over(SiteState state, const SiteWish& wish, OwnData data, const SiteReport* other);
// `term` replaces the present one.
SiteState enter_term(SiteState state, SiteTerm term, const SiteWish& wish);

}  // namespace pgherd::site
