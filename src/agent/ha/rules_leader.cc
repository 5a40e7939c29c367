// This member has the lock, confirmed, and PostgreSQL runs: lead, or hand over.
#include "agent/ha/rule.h"
#include "lib/base/text.h"

namespace pgherd::ha {

namespace {

// What an operator has asked of this leader. A paused standby cluster is left alone.
const FailoverRequest* request(const Facts& f) {
    return f.in_office && !(f.standby_cluster && f.paused) ? f.request.wanted : nullptr;
}

void clear_request(const Facts& f, Decision& d, std::string_view why) {
    say(d, "The switchover or failover request is discarded: {}.", why);
    keep_lock(f, d);
    act(d, ClearRequest{f.request.wanted->modified});
}

// An empty name: to any member.
void hand_over_to(const MemberName& candidate, const Facts& f, Decision& d) {
    say(d, "Shutting down PostgreSQL cleanly to switch over to {}.",
        candidate.empty() ? "any member" : candidate.text());
    stand_back_for(candidate, d);
    d.memory.returns_in_pause = f.paused;
    keep_lock(f, d);
    act(d, Stop{StopKind::graceful});
    if (f.off("release-after-clean-stop")) act(d, ReleaseLock{});
}

void hand_over(const Facts& f, Decision& d) {
    hand_over_to(f.request.wanted->candidate, f, d);
}

bool full(const Facts& f) {
    return f.primary && f.memory.disk_full && !f.standby_cluster;
}

constexpr Rule kLeader[] = {
    {"primary-lacks-acknowledged-commits",
     "PostgreSQL was restarted outside the agent, and lacks WAL that was acknowledged or replicated. It is "
     "stopped immediately.",
     "A disk that has lost WAL", false,
     [](const Facts& f) { return f.primary && (f.wal.behind_store || f.wal.replaced); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (!f.paused) return act(d, Stop{StopKind::immediate});
         d.text =
             "This primary lacks WAL that was acknowledged or replicated. Stop it, or resume the cluster, so "
             "that a standby can take over.";
         d.needs_operator = true;
     }},

    {"leader-cannot-serve",
     "PostgreSQL is running as the primary, but has not responded or written WAL for a long time (for "
     "example, its disk is full or hung). Another member can take over, so PostgreSQL is killed and the lock "
     "is released.",
     "A primary that cannot serve", false,
     [](const Facts& f) { return f.unanswered && f.failover_known && f.failover_possible; },
     [](const Facts& f, Decision& d) {
         d.memory.unfit = true;
         keep_lock(f, d);
         act(d, Stop{StopKind::immediate});
     }},

    {"restart-a-hung-primary",
     "The postmaster of this primary has accepted no connections for a long time, and no member can take "
     "over. PostgreSQL is killed and restarted.",
     "A primary that cannot serve", true,
     [](const Facts& f) {
         return f.unanswered && f.failover_known && f.seen.pg.logins == Logins::unanswered;
     },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{StopKind::immediate});
     }},

    {"ask-who-could-serve",
     "PostgreSQL is running as the primary, but has not responded or written WAL for a long time. The other "
     "members are asked whether one of them can take over.",
     "A primary that cannot serve", false, [](const Facts& f) { return f.unanswered && f.race.ask_again; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, AskPeers{f.race.others});
     }},

    {"leader-does-not-answer",
     "PostgreSQL is running, but has not reported whether it is a primary. The agent waits and keeps the "
     "lock.",
     "A primary that cannot serve", false, [](const Facts& f) { return !f.primary && !f.standby; },
     keep_lock},

    {"standby-cluster-stops-its-primary",
     "The cluster has become a standby cluster. Its primary is stopped, so that it can follow the remote "
     "primary.",
     "Patroni: process_healthy_cluster", false,
     [](const Facts& f) { return f.standby_cluster && f.primary && !f.paused; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{StopKind::graceful});
     }},

    {"request-makes-no-sense",
     "The leader cannot carry out an administrator's request. The request is discarded.",
     "Patroni: process_manual_failover_from_leader", false,
     [](const Facts& f) { return request(f) && f.request.clear; },
     [](const Facts& f, Decision& d) { clear_request(f, d, f.request.clear_why); }},

    {"request-waits-for-its-time", "A switchover is scheduled. This member remains the leader until then.",
     "Patroni: process_manual_failover_from_leader", false,
     [](const Facts& f) { return request(f) && !f.request.due; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         Duration left = *f.request.wanted->scheduled_at - f.seen.wall;
         if (left > Duration::zero()) wake_at(d, f.now + left);
     }},

    {"gateways-prepare-switchover",
     "A switchover is due, and another member can take over. While clients are still served, the "
     "likely successor's cache is warmed, and the gateways copy their sessions there and wait for slow "
     "transactions.",
     "Waiting for gateways", false,
     [](const Facts& f) {
         return request(f) && f.gateways_prepare &&
                (f.memory.preparation || (f.request.answered && f.request.possible));
     },
     let_gateways_prepare},

    {"checkpoint-before-switchover",
     "A switchover is due, and another member can take over. PostgreSQL runs a checkpoint while still "
     "serving clients, so that it shuts down quickly afterwards.",
     "A planned switchover", false,
     [](const Facts& f) {
         return f.primary && request(f) && f.checkpoint_first && f.request.answered && f.request.possible;
     },
     make_checkpoint},

    {"switchover-waits-for-poolers",
     "A switchover is due, and another member can take over. The poolers and gateways first get a moment to "
     "finish transactions and pause their clients.",
     "A planned switchover", false,
     [](const Facts& f) {
         const bool begun = f.memory.poolers_asked.has_value();
         return request(f) && f.wait_for_poolers && (begun || (f.request.answered && f.request.possible));
     },
     wait_for_poolers},

    {"ask-the-candidates",
     "A switchover is due. Before anything is stopped, the other members are asked whether one of them can "
     "take over.",
     "A planned switchover", false,
     [](const Facts& f) { return request(f) && !f.request.answered && !f.race.others.empty(); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, AskPeers{f.race.others});
     }},

    {"candidate-catches-up",
     "A switchover is due, but the candidate has not received and replayed the primary's WAL, or the "
     "candidate or a voter has not responded yet. They are queried again.",
     "A planned switchover", false,
     [](const Facts& f) { return request(f) && !f.request.possible && f.request.may_become_possible; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         ask_peers_again(f, d);
     }},

    {"no-candidate", "A switchover is due, but no member can take over. The request is discarded.",
     "Patroni: process_manual_failover_from_leader", false,
     [](const Facts& f) { return request(f) && !f.request.possible; },
     [](const Facts& f, Decision& d) {
         const auto& obstacles = f.request.obstacles;
         clear_request(f, d,
                       obstacles.empty() ? "no member is eligible to take over" : join(obstacles, "; "));
     }},

    {"switchover-in-a-standby-cluster",
     "A switchover is due in a standby cluster, and another member can take over. This server is read-only, "
     "so PostgreSQL keeps running, and the lock is released.",
     "A planned switchover", false, [](const Facts& f) { return request(f) && f.standby_cluster; },
     [](const Facts& f, Decision& d) {
         stand_back_for(f.request.wanted->candidate, d);
         release_lock(f, d);
     }},

    {"switchover", "A switchover is due, and another member can take over. PostgreSQL is shut down cleanly.",
     "A planned switchover", false, [](const Facts& f) { return request(f) != nullptr; }, hand_over},

    {"full-disk-hands-over",
     "The disk of this primary is almost full, and a member with free space can take over. PostgreSQL is "
     "shut down cleanly while that is still possible.",
     "A primary that cannot serve", false,
     [](const Facts& f) { return full(f) && !f.paused && f.failover_known && f.room_elsewhere; },
     [](const Facts& f, Decision& d) { hand_over_to({}, f, d); }},

    {"full-disk-stays",
     "The disk of this primary is almost full. It keeps running until a member with free space can take "
     "over. An administrator must free up space here or on a standby.",
     "A primary that cannot serve", false, full,
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         ask_peers_again(f, d);
         wake_at(d, f.stop_at);
         d.needs_operator = true;
     }},

    {"leading-beside-a-stranger",
     "This member is the leader. A WAL receiver that is not a member uses the name of a standby, which "
     "cannot be synchronous until an administrator renames that receiver.",
     "Who counts as a member", false, [](const Facts& f) { return !f.impersonated.empty(); },
     [](const Facts& f, Decision& d) {
         say(d,
             "A WAL receiver that is not a member is connected under the name of {0}, so {0} cannot be "
             "synchronous. Find it in pg_stat_replication, and give it a different application_name.",
             f.impersonated.front().text());
         keep_lock(f, d);
         wake_at(d, f.stop_at);
         d.needs_operator = true;
     }},

    {"leading", "This member is the leader. It keeps the lock.", "The lease and the guard", false,
     [](const Facts& f) { return f.primary; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         wake_at(d, f.stop_at);
     }},

    {"follow-the-remote-primary",
     "This member is the standby leader. It is configured to follow the remote primary.",
     "Patroni: enforce_follow_remote_member", false,
     [](const Facts& f) { return f.standby_cluster && !f.rejoin.follows && !f.backed_off; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Follow{});
     }},

    {"diverged-from-the-remote-primary",
     "This member is the standby leader and has WAL that the remote primary does not have. It is stopped for "
     "a rewind.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return f.standby_cluster && f.memory.rewind == Memory::Rewind::needed && f.seen.self.can_rewind &&
                !f.paused && !f.backed_off && (!f.site.state || f.site.source_serves);
     },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{StopKind::standby});
     }},

    {"compare-with-the-remote-primary",
     "This member is the standby leader, but is not streaming. The remote primary is asked where the "
     "timelines diverged.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         // The source may fail over or be restored at any time.
         const Memory::Rewind rewind = f.memory.rewind;
         return f.rejoin.remote && rewind != Memory::Rewind::needed && rewind != Memory::Rewind::failed &&
                !f.seen.pg.streaming() && f.rejoin.ask_due && !f.paused;
     },
     [](const Facts& f, Decision& d) {
         d.memory.rewind = Memory::Rewind::check;
         keep_lock(f, d);
         act(d, AskUpstream{});
     }},

    {"leading-a-standby-cluster", "This member is the standby leader. It keeps the lock.",
     "Patroni: enforce_follow_remote_member", false, [](const Facts& f) { return f.standby_cluster; },
     keep_lock},
};

bool leads(const Facts& f) {
    return f.lock_held && f.primary && f.seen.store_ok && !f.seen.doubt;
}

// Where the request names nobody, readers are spared for as long as another standby may be taken, and a pause
// is left alone.
bool is_wanted_and_held(const Facts& f) {
    const auto& held = f.seen.pg.replay_held;
    const FailoverRequest* wanted = f.request.wanted;
    if (f.site.replica && f.lock_held && f.seen.other_site.switchover_wanted)
        return held == ReplayObstacle::readers;
    if (!f.standby || !f.another_leads || f.standby_cluster || !f.seen.self.may_lead) return false;
    if (!wanted || !f.request.due || f.request.too_late) return false;
    if (wanted->candidate == f.self())
        return f.seen.pg.replay_paused || (held && held != ReplayObstacle::delay);
    return wanted->candidate.empty() && held == ReplayObstacle::readers &&
           f.now >= f.memory.request_since.value_or(f.now) + kBetterPlaced;
}

bool waits_for_wal_in_vain(const Facts& f) {
    constexpr Duration kElection = std::chrono::seconds(30);
    const bool nobody_leads = f.unlocked && f.seen.store_ok && !f.seen.doubt && !f.paused &&
                              !f.failsafe_leader_lives && !f.race.primary;
    return nobody_leads && f.standby && f.seen.self.may_lead && !f.forced &&
           f.now >= std::max(*f.memory.unlocked_since, f.memory.wal.unready_at) + kElection &&
           (f.race.lags || f.race.timeline_too_low || !f.race.votes_suffice || f.wal.ahead ||
            f.wal.behind_store);
}

constexpr Rule kDuties[] = {
    {"ask-who-hears-the-leader",
     "This member is receiving no heartbeats from the leader. It checks whether the other members are, and "
     "whether the leader's PostgreSQL is running.",
     "Before the lease ends", false,
     [](const Facts& f) { return f.takeover.misses_leader && !f.takeover.leader_is_gone; },
     [](const Facts& f, Decision& d) {
         wake_at(d, f.takeover.look_again);
         if (!f.takeover.ask_due) return;
         AskPeers ask{.members = {}, .briefly = true};
         for (const auto& [name, member] : f.view.members)
             if (name != f.self() && name != f.leader) ask.members.push_back(name);
         act(d, std::move(ask));
         act(d, AskUpstream{f.leader, true});
     }},

    {"ask-the-other-site",
     "This site has accepted no writes for a while. The other site is asked whether it has taken over.",
     "Two sites", false, [](const Facts& f) { return f.site.ask_due; },
     [](const Facts&, Decision& d) { act(d, AskOtherSite{}); }},

    {"read-the-wal-of-an-adopted-primary",
     "This primary was started outside the agent. Its WAL is compared with what the store and the standbys "
     "know.",
     "A disk that has lost WAL", false, [](const Facts& f) { return f.wal.to_check && !f.another_leads; },
     [](const Facts& f, Decision& d) { act(d, ReadWal{*f.wal.to_check}); }},

    {"ask-who-would-serve-sooner",
     "The primary has crashed, and a failover would lose no commits. The standbys are asked for their WAL "
     "positions.",
     "A crash of the primary", false, [](const Facts& f) { return f.succession.ask_due; },
     [](const Facts& f, Decision& d) { act(d, AskPeers{f.view.sync.standbys, true}); }},

    {"nobody-has-enough-wal",
     "There has been no leader for 30 seconds, and this member is or may be missing WAL. It requests manual "
     "intervention.",
     "A disk that has lost WAL", false, waits_for_wal_in_vain,
     [](const Facts&, Decision& d) {
         if (std::exchange(d.needs_operator, true)) return;
         d.text +=
             " Start the missing members. If they are permanently lost, run pgherd ctl failover --candidate "
             "for the member with the most WAL, which may lose commits.";
     }},

    {"hurry-the-replay",
     "This standby may be promoted soon, and its WAL replay is stalled. Whatever blocks replay is "
     "terminated.",
     "A standby that cannot serve", false, is_wanted_and_held,
     [](const Facts& f, Decision& d) {
         act(d, HurryReplay{});
         wake_at(d, f.now + kFlush);
     }},

    {"ask-whether-it-could-stream",
     "This standby has neither streamed nor replayed WAL for a while. It checks whether the leader would "
     "accept its replication connection.",
     "A standby that cannot serve", false,
     [](const Facts& f) {
         return f.stuck.ask_leader && (!f.seen.upstream || f.now - f.seen.upstream->at >= kCompareAgain);
     },
     [](const Facts& f, Decision& d) { act(d, AskUpstream{f.leader}); }},

    {"end-the-synchronous-set",
     "This member is the leader of a standby cluster, which acknowledges no commits. It clears the record of "
     "the synchronous set, which would otherwise be stale when the cluster is promoted.",
     "Synchronous standbys", false,
     [](const Facts& f) {
         return f.lock_held && f.seen.store_ok && !f.seen.doubt && f.standby_cluster && f.standby &&
                !f.view.sync.empty();
     },
     [](const Facts& f, Decision& d) { act(d, WriteSync{{.modified = f.view.sync.modified}}); }},

    {"failsafe-round",
     "The store has been unreachable for a third of the lease. The leader asks the other members whether it "
     "may continue without the store.",
     "When the store is silent", false,
     [](const Facts& f) {
         bool due = !f.memory.failsafe_asked || f.now - *f.memory.failsafe_asked >= kAskAgain;
         const bool recovers = f.makes_a_primary && f.memory.recovering_since;
         return !f.seen.store_ok && (f.primary || recovers) && f.entitled && f.seen.config.failsafe_mode &&
                due && !f.paused && f.view.failsafe.contains(f.self()) &&
                f.now >= f.entitled_until - 2 * f.seen.config.ttl / 3;
     },
     [](const Facts& f, Decision& d) {
         AskFailsafe ask;
         for (const auto& [name, url] : f.view.failsafe)
             if (name != f.self()) ask.members.push_back(name);
         act(d, std::move(ask));
         d.memory.failsafe_asked = f.now;
         wake_at(d, f.now + kAskAgain);
     }},

    {"write-initialize", "The store has lost the cluster's system identifier. The leader writes it again.",
     "Patroni: _run_cycle", false,
     [](const Facts& f) {
         return f.lock_held && f.seen.store_ok && !f.view.initialize && f.data_valid && f.system_id;
     },
     [](const Facts& f, Decision& d) { act(d, WriteInitialize{*f.system_id}); }},

    {"write-config",
     "The store has no configuration. The leader writes it, or any member of a paused cluster whose store "
     "has lost records.",
     "Patroni: _run_cycle", false,
     [](const Facts& f) {
         // A pause can keep the members from putting a store right, and ends only by a change of this record.
         const bool in_charge =
             f.seen.doubt ? f.paused && f.seen.doubt->swept && f.doubt.leases_ended : f.lock_held;
         return in_charge && f.seen.store_ok && !f.view.config_revision;
     },
     [](const Facts&, Decision& d) { act(d, WriteConfig{}); }},

    {"record-timeline",
     "The leader is on a timeline that was not claimed (PostgreSQL was promoted manually, for example). It "
     "records the timeline.",
     "Timelines", false,
     [](const Facts& f) {
         return leads(f) && f.position.timeline.value > 1 && f.position.timeline > f.view.claim.timeline;
     },
     [](const Facts& f, Decision& d) { act(d, ClaimTimeline{f.position.timeline, f.restored}); }},

    {"record-restore",
     "The leader is running with restored data, or an administrator has put back the data from before a "
     "restore. The leader records that, so that no member takes over with different data.",
     "A restore", false,
     [](const Facts& f) {
         return leads(f) && !f.busy && f.position.timeline <= f.view.claim.timeline &&
                f.restored != f.view.claim.restored;
     },
     [](const Facts& f, Decision& d) { act(d, ClaimTimeline{f.view.claim.timeline, f.restored}); }},

    {"synchronous-step", "The leader makes the next safe change to the synchronous set.",
     "Synchronous standbys", false,
     [](const Facts& f) {
         // While the leader depends on confirmations in failsafe mode, the record that they are about must
         // not change.
         bool on_our_own = failsafe_until(f.seen) <= f.seen.lock_valid_until;
         return leads(f) && on_our_own && f.synchronous_step && !f.stopping &&
                !std::holds_alternative<syncrep::Done>(*f.synchronous_step) &&
                !std::holds_alternative<syncrep::Wait>(*f.synchronous_step);
     },
     [](const Facts& f, Decision& d) {
         perform_step(d, *f.synchronous_step);
         // No event tells that a standby has flushed, and perhaps nobody may take over until the record says
         // so.
         if (std::holds_alternative<syncrep::CatchUp>(*f.synchronous_step)) wake_at(d, f.now + kFlush);
     }},
};

}  // namespace

constinit const std::span<const Rule> kLeaderRules = kLeader;
std::span<const Rule> duties() {
    return kDuties;
}

}  // namespace pgherd::ha
