// An empty or old store is no permission to lead. While the store is in doubt these rules decide in place of
// all that need its records, so nobody is promoted.
#include <algorithm>

#include "agent/ha/rule.h"
#include "lib/base/command_words.h"

namespace pgherd::ha {

namespace {

constexpr Duration kAskWitnessesAgain = std::chrono::milliseconds(100);  // while a primary's lease runs out
constexpr Duration kAskFormerUpstreamAgain = std::chrono::seconds(3);
constexpr std::uint32_t kUnheardOfTimelines = 16;

// A member may come back with timelines that nobody else recalls: one that an administrator has given up, or,
// without synchronous standbys, one that was away when the others last read the store and has led since.
std::uint32_t timelines_to_pass_over(const Facts& f) {
    const bool given_up = f.forced && !f.doubt.missing.empty();
    const bool anybody_may_lead = !f.synchronous && !f.standby_cluster;
    if (f.primary) return 0;
    // A member that is given up may have passed over as many itself.
    return (given_up ? kUnheardOfTimelines : 0) + (anybody_may_lead ? kUnheardOfTimelines : 0);
}

// Without data of this cluster a member has nothing to say, and the rules for the data directory go on.
bool takes_part(const Facts& f) {
    return f.data_valid && !f.wrong_system;
}

void start_as_before(const Facts& f, Decision& d) {
    if (f.backed_off)
        wake_at(d, *f.memory.retry_after);
    else if (f.seen.pg.control && !f.paused)
        act(d, StartStandby{f.seen.former_upstream ? former_upstream() : MemberName()});
}

void ask_witnesses(const Facts& f, Decision& d) {
    const Instant again = f.seen.peers.asked + (f.primary && !f.paused ? kAskWitnessesAgain : kAskAgain);
    if (f.race.in_progress || f.now < again) return wake_at(d, again);
    std::vector<MemberName> all = f.seen.doubt->witnesses;
    for (const auto& [name, member] : f.view.members)
        if (std::ranges::count(all, name) == 0) all.push_back(name);
    std::erase(all, f.self());
    act(d, AskPeers{std::move(all)});
}

void wait_for_witnesses(const Facts& f, Decision& d) {
    if (f.doubt.primary)
        say(d,
            "The store has lost records, and {} is still running as a primary. It will restore them, unless "
            "it uses another store: compare the scope, namespace and store in the configuration of both "
            "members.",
            f.doubt.primary->text());
    else if (!f.doubt.missing.empty())
        say(d,
            "The store has lost records, and {0} may know of a later leader or have commits that are missing "
            "here. Start {0} with its data and the same store. If it is permanently lost, fail over to the "
            "member with the most data (pgherd ctl failover --candidate NAME).",
            f.doubt.missing.front().text());
    d.needs_operator = f.doubt.leases_ended;
    keep_lock(f, d);
    ask_witnesses(f, d);
    if (f.entitled) wake_at(d, f.stop_at);
}

constexpr Rule kDoubt[] = {
    {"replaced-before-the-loss",
     "The store has lost records, and a member reports that this primary had lost the lock before that. It "
     "is stopped immediately.",
     "When the store has lost its records", false, [](const Facts& f) { return f.doubt.replaced; },
     [](const Facts&, Decision& d) { act(d, Stop{StopKind::immediate}); }},

    {"lock-of-a-doubtful-store",
     "The store has lost records, so only a running primary may hold the lock. The lock is released.",
     "When the store has lost its records", false,
     [](const Facts& f) { return f.lock_recorded && (f.down || f.standby); }, release_lock},

    {"old-records-are-deleted",
     "The store has lost records. The agent marks that in the store, and deletes records that may name a "
     "former leader.",
     "When the store has lost its records", false, [](const Facts& f) { return !f.seen.doubt->swept; },
     [](const Facts& f, Decision& d) {
         if (f.entitled) wake_at(d, f.stop_at);
     }},

    {"nothing-is-left-of-the-cluster",
     "The store is empty, and none of the previously known members still has data. A new cluster may be "
     "created.",
     "When the store has lost its records", false, [](const Facts& f) { return f.doubt.nobody_has_data; },
     [](const Facts&, Decision& d) { act(d, ForgetCluster{}); }},

    {"start-to-be-asked",
     "The store has lost records, and PostgreSQL is down. Unless the cluster is paused, it starts as a "
     "standby, so that the others can query this member.",
     "When the store has lost its records", false, [](const Facts& f) { return takes_part(f) && f.down; },
     start_as_before},

    {"wait-for-the-recalled-members",
     "The store has lost records. No member takes over until the earlier leases have expired and every "
     "member that may know of a later leader has responded, or an administrator requests a failover.",
     "When the store has lost its records", true,
     [](const Facts& f) { return takes_part(f) && !f.doubt.settled; }, wait_for_witnesses},

    {"another-puts-the-store-right",
     "The store has lost records. Another member holds the lock or has a newer configuration, so that member "
     "restores them.",
     "When the store has lost its records", false,
     [](const Facts& f) {
         const bool role_unknown = !f.primary && !f.standby;
         return takes_part(f) && (f.another_leads || role_unknown || (f.doubt.better_informed && !f.forced));
     },
     wait_for_witnesses},

    {"primary-takes-the-lock-again",
     "The store has lost records, and the local primary has not been replaced. This member reacquires the "
     "lock.",
     "When the store has lost its records", false,
     [](const Facts& f) { return takes_part(f) && f.primary && !f.lock_held; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.unlocked) act(d, AcquireLock{});
         if (f.entitled) wake_at(d, f.stop_at);
     }},

    {"put-the-store-right",
     "The store has lost records, and this member has the latest copy of them. It restores them.",
     "When the store has lost its records", false, takes_part,
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, PutStoreRight{f.doubt.leader_recalls, timelines_to_pass_over(f)});
     }},
};

void stay_with_upstream(const Facts& f, Decision& d) {
    const std::string& address = f.seen.former_upstream->address;
    if (f.doubt.upstream_leads && f.memory.leader_may_be_paused)
        say(d,
            "The cluster was resumed, but {} is still running without the lock. This standby keeps following "
            "it. Start the agent there and make sure that it can reach the store, or stop that server.",
            address);
    else if (f.doubt.upstream_leads || (f.doubt.upstream_asked && f.seen.pg.streaming()))
        say(d,
            "This standby follows {}, which is running but is not the leader in this store. It keeps "
            "following. Start the primary's agent, or correct the scope, namespace or store in this member's "
            "configuration.",
            address);
    else if (f.doubt.upstream_asked)
        say(d,
            "This is a standby of {}, but its cluster is not registered in the store. Start the primary's "
            "agent, or correct the scope, namespace or store in this member's configuration. If no primary "
            "is left, request a failover (pgherd ctl failover --candidate {}).",
            address, join_command({f.self().text()}));
    d.needs_operator = f.doubt.upstream_asked;
    if (!f.doubt.upstream_asked || f.now - f.seen.upstream->at >= kAskFormerUpstreamAgain)
        act(d, AskUpstream{former_upstream()});
}

constexpr Rule kUpstream[] = {
    {"start-with-the-former-upstream",
     "There is no leader, and this standby is new to the store or the cluster was just resumed. PostgreSQL "
     "starts and follows its previous upstream server.",
     "A primary without the lock", true, [](const Facts& f) { return f.down; }, start_as_before},

    {"upstream-leads-elsewhere",
     "This standby is new to the store, or the cluster was just resumed. It queries its upstream server, and "
     "does not take over while a primary is running, or if the cluster is not registered in the store.",
     "A primary without the lock", true,
     [](const Facts& f) {
         const bool may_register = f.forced && !f.seen.pg.streaming();
         return !f.down &&
                (!f.doubt.upstream_asked || f.doubt.upstream_leads || (!f.view.initialize && !may_register));
     },
     stay_with_upstream},
};

}  // namespace

constinit const std::span<const Rule> kDoubtRules = kDoubt;
constinit const std::span<const Rule> kUpstreamRules = kUpstream;

}  // namespace pgherd::ha
