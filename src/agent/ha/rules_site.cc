// The leader of the primary site hands over to the other site (docs/internals/ha.md, "Two sites").
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

constexpr Duration kAskSiteAgain = std::chrono::milliseconds(10);
constexpr Duration kSwitchoverPause = std::chrono::seconds(15);

void set_leaving(const Facts& f, Decision& d, MemberName member) {
    SiteState state = *f.site.state;
    state.leaving = std::move(member);
    keep_lock(f, d);
    act(d, WriteSite{std::move(state)});
}

void ask_other_site(const Facts& f, Decision& d) {
    const OtherSite& other = f.seen.other_site;
    keep_lock(f, d);
    if (!other.asking && f.now >= other.asked.value_or(Instant{}) + kAskSiteAgain) act(d, AskOtherSite{});
    wake_at(d, f.now + kAskSiteAgain);
}

// Clients are still served.
bool prepares(const Facts& f) {
    return f.site.leaves && f.site.switchover_due && f.primary && !f.busy && !f.stopping && f.seen.store_ok;
}

constexpr Rule kSiteSwitchover[] = {
    {"site-fences-its-members",
     "The primary has shut down for a switchover between sites. A timeline is claimed, so that no member can "
     "be promoted without having seen that.",
     "Two sites", false,
     [](const Facts& f) { return f.site.has_stopped && !f.site.fenced && f.now < f.site.gives_up_at; },
     [](const Facts& f, Decision& d) {
         act(d, ClaimTimeline{f.unused_timeline, f.restored});
         ask_other_site(f, d);
     }},

    {"site-hands-over",
     "The other site has replayed the shutdown checkpoint of this primary. It becomes the primary site, and "
     "this one a replica.",
     "Two sites", false, [](const Facts& f) { return f.site.fenced && f.site.other_has_all; },
     [](const Facts& f, Decision& d) {
         const ControlData& control = *f.seen.pg.control;
         keep_lock(f, d);
         act(d, HandOverSite{{.number = f.site.state->term.number + 1,
                              .primary = f.site.state->other,
                              .system_id = control.system_id,
                              // The other site may use the number that was just claimed.
                              .used_timeline = {f.view.claim.timeline.value - 1},
                              .last_record = WalPosition{control.timeline, control.checkpoint}}});
     }},

    {"site-waits-for-the-last-record",
     "The primary has shut down for a switchover between sites. The other site is asked whether it has "
     "replayed everything.",
     "Two sites", false, [](const Facts& f) { return f.site.has_stopped && f.now < f.site.gives_up_at; },
     ask_other_site},

    {"checkpoint-before-site-switchover",
     "A switchover between sites has begun. PostgreSQL runs a checkpoint while still serving clients, so "
     "that it shuts down quickly afterwards.",
     "Two sites", false, [](const Facts& f) { return prepares(f) && !f.memory.checkpoint_made; },
     make_checkpoint},

    {"other-site-catches-up",
     "A switchover between sites has begun. Clients are served until the other site has replayed nearly "
     "everything.",
     "Two sites", false,
     [](const Facts& f) {
         return prepares(f) && !f.memory.poolers_asked && !f.site.other_is_close &&
                f.now < f.site.gives_up_at;
     },
     ask_other_site},

    {"site-switchover-waits-for-poolers",
     "A switchover between sites has begun. The poolers and gateways first get a moment to finish "
     "transactions.",
     "Two sites", false,
     [](const Facts& f) {
         return prepares(f) && f.wait_for_poolers && (f.site.other_is_close || f.memory.poolers_asked);
     },
     wait_for_poolers},

    {"site-switchover", "The other site is ready to take over. PostgreSQL is shut down cleanly.", "Two sites",
     false, [](const Facts& f) { return prepares(f) && (f.site.other_is_close || f.memory.poolers_asked); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{StopKind::graceful});
     }},

    {"site-switchover-is-given-up",
     "A switchover between sites was interrupted, or the other site did not keep up. It is withdrawn, so "
     "that this site can accept writes, and retried later.",
     "Two sites", false,
     [](const Facts& f) {
         return !f.site.state->leaving.empty() && !f.busy && !f.stopping && (f.seen.store_ok || !f.primary);
     },
     [](const Facts& f, Decision& d) {
         d.memory.site.not_before = f.now + kSwitchoverPause;
         set_leaving(f, d, {});
     }},

    {"site-switchover-begins",
     "A switchover between sites is due. The leader records that, so that no member accepts writes in its "
     "place without withdrawing it.",
     "Two sites", false,
     [](const Facts& f) {
         return f.site.switchover_due && f.site.state->leaving.empty() && f.primary && !f.busy &&
                !f.stopping && f.seen.store_ok;
     },
     [](const Facts& f, Decision& d) { set_leaving(f, d, f.self()); }},
};

}  // namespace

constinit const std::span<const Rule> kSiteSwitchoverRules = kSiteSwitchover;

}  // namespace pgherd::ha
