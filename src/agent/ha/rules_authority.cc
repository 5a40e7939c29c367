// Who may run a primary at all. These rules come first, whatever else is under way.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

bool writes_unasked(const Facts& f) {
    return f.may_write && !f.paused && !f.stopping;
}

// A server that stops for a restart comes back. If the restart began in a pause, no deadline of the guard
// prevents that.
bool writes_or_comes_back(const Facts& f) {
    return writes_unasked(f) || (f.makes_a_primary && !f.paused);
}

bool recovers_too_long(const Facts& f) {
    // primary_start_timeout 0 means to fail over at once after a crash. A restart that a user has asked for
    // is no crash.
    bool restarts = f.busy && f.seen.running->operation == Operation::restart;
    bool at_once = f.seen.config.primary_start_timeout <= Duration::zero();
    return f.start_expired && f.lock_held && f.may_write && !f.stopping && !f.paused &&
           !(restarts && at_once) && !f.seen.asked.to_end;
}

constexpr Rule kAuthority[] = {
    {"another-agent-is-this-member",
     "Another agent runs under this member's name at this member's address, so this one is a copy. It stops "
     "PostgreSQL, even if the cluster is paused, and stays out of the cluster until it is restarted.",
     "Who counts as a member", false, [](const Facts& f) { return f.seen.displaced; },
     [](const Facts& f, Decision& d) {
         say(d,
             "Another member named {} is running at the address that this one publishes. If this machine "
             "is a copy, give it a name and addresses of its own, and restart its agent.",
             f.self().text());
         d.needs_operator = true;
         if (!f.down && !f.stopping) act(d, Stop{StopKind::immediate});
         if (f.down && !f.seen.lease_given_up) act(d, GiveUpLease{});
         if (f.down && f.seen.lease_given_up && f.seen.asked.to_end) act(d, EndAgent{});
     }},

    {"another-leads",
     "PostgreSQL is running as a primary, but another member holds the lock. It is stopped immediately.",
     "The lease and the guard", true,
     [](const Facts& f) { return writes_or_comes_back(f) && f.another_leads; },
     [](const Facts& f, Decision& d) {
         say(d, "{} holds the lock, so the local primary is stopped immediately.", f.leader.text());
         act(d, Stop{StopKind::immediate});
     }},

    {"lock-lost",
     "This member has lost the lock, and PostgreSQL is a primary or is about to become one. It is stopped "
     "immediately.",
     "The lease and the guard", true,
     [](const Facts& f) {
         return writes_or_comes_back(f) && !f.entitled && (f.memory.led || f.makes_a_primary);
     },
     [](const Facts&, Decision& d) { act(d, Stop{StopKind::immediate}); }},

    {"another-site-leads",
     "PostgreSQL is running as a primary, but the other site has been promoted. It is stopped, even if the "
     "cluster is paused.",
     "Two sites", true,
     [](const Facts& f) { return f.site.superseded && (f.makes_a_primary || (f.may_write && !f.stopping)); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{f.busy || !f.primary ? StopKind::immediate : StopKind::offline});
     }},

    {"demote-before-the-lease-ends",
     "The lease was not renewed and is about to expire. The primary is stopped now, so that the guard does "
     "not have to kill it.",
     "The lease and the guard", true,
     [](const Facts& f) { return writes_unasked(f) && f.entitled && f.memory.led && f.now >= f.stop_at; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{f.busy || !f.primary ? StopKind::immediate : StopKind::offline});
     }},

    {"start-took-too-long",
     "The primary did not start within primary_start_timeout, and another member can take over. The start is "
     "aborted.",
     "Patroni: handle_starting_instance", false,
     [](const Facts& f) { return recovers_too_long(f) && f.failover_known && f.failover_possible; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{StopKind::immediate});
     }},

    {"start-takes-too-long",
     "The primary did not start within primary_start_timeout. The other members are asked whether one of "
     "them can take over.",
     "Patroni: handle_starting_instance", false, recovers_too_long,
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         ask_peers_again(f, d);
     }},
};

}  // namespace

constinit const std::span<const Rule> kAuthorityRules = kAuthority;

}  // namespace pgherd::ha
