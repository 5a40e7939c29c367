// Nobody leads. The last rule takes the lock; every rule before it is a reason not to.
#include "agent/ha/rule.h"
#include "lib/base/command_words.h"

namespace pgherd::ha {

namespace {

Duration chance(const Facts& f) {
    return std::min<Duration>(kHandover, f.seen.config.ttl);
}

// A primary that must not take the lock has to stop. A standby just waits.
void stay_out(const Facts& f, Decision& d) {
    if (f.primary && !f.paused) act(d, Stop{StopKind::immediate});
}

void stay_out_for_now(const Facts& f, Decision& d) {
    stay_out(f, d);
    if (!f.primary || f.paused) ask_peers_again(f, d);
}

void stay_out_because(const Facts& f, Decision& d, const MemberName& peer, std::string_view why) {
    say(d, "This member does not take the lock: {} {}.", peer.text(), why);
    stay_out_for_now(f, d);
}

// What this member lacks, it may get from one that must not lead.
void stay_out_or_fetch(const Facts& f, Decision& d) {
    const bool bystanders = std::ranges::any_of(f.race.others, [&](const MemberName& name) {
        const Member* member = f.view.member(name);
        return member && !member->tags.may_lead();
    });
    if (bystanders) return stay_out_for_now(f, d);
    stay_out(f, d);
}

constexpr Duration kFetchAgain = std::chrono::milliseconds(50);

// Other rules deal with a member that leads instead of this one, and with data from before a restore.
bool is_next(const Facts& f) {
    return !f.race.ahead && !f.race.primary && !f.before_restore;
}

void fetch_missing_wal(const Facts& f, Decision& d) {
    const MemberName& source = *f.wal.ahead;
    say(d, "This member does not take the lock: {} has more WAL, which is being fetched from it.",
        source.text());
    // A leader that goes on without the store may depend on this standby.
    const bool free = !f.seen.pg.streaming() || !f.race.voters_may_keep_leader;
    if (free && f.view.member(source) && f.seen.following != source && !f.backed_off) act(d, Follow{source});
    if (f.race.ask_again) ask_everybody(f, d);
    wake_at(d, f.now + kFetchAgain);
}

constexpr Rule kDown[] = {
    {"handover-waits",
     "This member released the lock for another member. PostgreSQL stays down until that member is the "
     "leader or the handover times out.",
     "A planned switchover", false, [](const Facts& f) { return f.down && f.race.stands_back; },
     [](const Facts& f, Decision& d) {
         if (f.memory.handover_released) wake_at(d, *f.memory.handover_released + chance(f));
     }},

    {"start-without-a-leader-back-off", "The last start has just failed. The agent waits before retrying.",
     "Trying again", false, [](const Facts& f) { return f.down && f.backed_off; },
     [](const Facts& f, Decision& d) { wake_at(d, *f.memory.retry_after); }},

    {"start-without-a-leader",
     "PostgreSQL is down, and there is no leader. It starts as a standby, so that this member can become the "
     "leader.",
     "Patroni: recover", false, [](const Facts& f) { return f.down; },
     [](const Facts&, Decision& d) { act(d, StartStandby{}); }},

    {"role-unknown",
     "PostgreSQL is running, but has not yet reported whether it is a primary. The agent waits.", "One cycle",
     false, [](const Facts& f) { return !f.primary && !f.standby; }, nothing},

    {"adopted-primary-waits-for-its-check",
     "This primary was started outside the agent. It does not take the lock until its WAL has been checked.",
     "A disk that has lost WAL", false, [](const Facts& f) { return f.wal.to_check.has_value(); }, nothing},

    {"adopted-primary-lacks-commits",
     "This primary was started outside the agent, after a loss of WAL or pg_resetwal. It does not take the "
     "lock, and is stopped immediately.",
     "A disk that has lost WAL", false, [](const Facts& f) { return f.wal.replaced; },
     [](const Facts& f, Decision& d) {
         stay_out(f, d);
         if (!f.paused) return;
         say(d,
             "This primary lacks commits that a standby may have. Stop it and resume the cluster, so that "
             "a standby can take over. To accept their loss instead, run pgherd ctl failover --candidate "
             "{}.",
             join_command({f.self().text()}));
         d.needs_operator = true;
     }},
};

constexpr Rule kRace[] = {
    {"not-allowed-to-lead", "This member's tags prevent its promotion.", "Who may take the lock", false,
     [](const Facts& f) { return !f.seen.self.may_lead; }, stay_out},

    {"failsafe-leader-lives",
     "A leader that lost access to the store has told this member that it is still running. This member does "
     "not take the lock.",
     "When the store is silent", true, [](const Facts& f) { return !f.primary && f.failsafe_leader_lives; },
     [](const Facts& f, Decision& d) { wake_at(d, f.seen.failsafe_leader_until); },
     "not-beside-a-failsafe-leader"},

    {"promotion-failed-recently",
     "A promotion failed here less than ttl ago. This member leaves the lock to other members.",
     "Patroni: is_healthiest_node", false,
     [](const Facts& f) {
         return f.memory.pre_promote_failed && f.now < *f.memory.pre_promote_failed + f.seen.config.ttl;
     },
     [](const Facts& f, Decision& d) {
         // The promotion may have succeeded after it was given up.
         stay_out(f, d);
         wake_at(d, *f.memory.pre_promote_failed + f.seen.config.ttl);
     }},

    {"watchdog-unusable",
     "The guard refused to enforce a lock on this member (for example, a required watchdog is missing). This "
     "member does not take the lock.",
     "The lease and the guard", false, [](const Facts& f) { return !f.seen.watchdog_usable; }, stay_out},

    {"failsafe-forbids",
     "The last leader may still be running without the store, and this member cannot tell whether it is; or "
     "this member was offline while others wrote to the store. It waits until the members on the leader's "
     "failsafe list have responded.",
     "When the store is silent", true, [](const Facts& f) { return f.race.failsafe_forbids; },
     stay_out_for_now, "not-beside-a-failsafe-leader"},

    {"stands-back-after-handover",
     "This member released the lock for another member, which may take it first.", "A planned switchover",
     false, [](const Facts& f) { return f.race.stands_back; },
     [](const Facts& f, Decision& d) {
         if (f.memory.handover_released) wake_at(d, *f.memory.handover_released + chance(f));
     }},

    {"stuck-standby-waits",
     "WAL replay on this standby is stalled, so a promotion would not finish. This member does not take the "
     "lock until replay resumes or PostgreSQL is restarted.",
     "A standby that cannot serve", false, [](const Facts& f) { return f.stuck.hinders_promotion; },
     [](const Facts& f, Decision& d) { wake_at(d, *f.stuck.restart_at); }},

    {"fetch-from-a-member-that-may-not-lead",
     "A member that cannot be promoted has more WAL. This member fetches that WAL first.",
     "Who may take the lock", true, [](const Facts& f) { return f.race.source && !f.forced; },
     [](const Facts& f, Decision& d) {
         say(d, "Fetching the latest WAL from {}, which cannot be promoted.", f.race.source->text());
         if (f.seen.following != f.race.source && !f.backed_off) act(d, Follow{*f.race.source});
         ask_peers_again(f, d);
         wake_at(d, f.now + kFetchAgain);
     }},

    {"only-the-synchronous-set-may-lead",
     "Replication is synchronous, and this member is not in the synchronous set. It may be missing commits, "
     "so it does not take the lock.",
     "Synchronous standbys", true, [](const Facts& f) { return !f.race.synchronous_set_allows; },
     stay_out_or_fetch, "won-on-an-old-picture"},

    {"reads-its-own-wal",
     "PostgreSQL has just started and is still reading its local WAL. This member does not take the lock "
     "until it knows where that WAL ends.",
     "Who may take the lock", false,
     [](const Facts& f) {
         return f.standby && f.seen.pg.reads_own_wal && (!f.request.wants_me || f.wal.suspect);
     },
     stay_out},

    {"fetch-what-a-disk-may-have-lost",
     "Too few voters have run without interruption to prove that no commit is missing here, and another "
     "member has more WAL. This member fetches it first.",
     "A disk that has lost WAL", true,
     [](const Facts& f) { return f.wal.ahead && f.wal.compared && (is_next(f) || f.request.wants_me); },
     fetch_missing_wal, "no-promotion-with-less-wal"},

    {"compare-with-all-members",
     "Too few voters have run without interruption to prove that no commit is missing here. All members are "
     "asked for their WAL positions, and those that are starting are given time to respond.",
     "A disk that has lost WAL", true,
     [](const Facts& f) { return f.wal.suspect && (!f.wal.compared || f.wal.awaits); }, ask_everybody,
     "compare-before-promotion"},

    {"acknowledged-commits-are-missing",
     "The store shows that commits were acknowledged beyond the end of the local WAL. This member does not "
     "take the lock.",
     "A disk that has lost WAL", true,
     [](const Facts& f) {
         const bool would_lead = f.race.answered && is_next(f) && (f.wal.suspect || f.race.votes_suffice);
         return f.wal.behind_store && f.unlocked && would_lead;
     },
     [](const Facts& f, Decision& d) {
         const WalPosition acknowledged = f.view.status.acknowledged->position;
         // Only a new timeline gets past the position in the store.
         const std::string_view first =
             f.primary && f.paused ? "stop PostgreSQL, resume the cluster, and " : "";
         say(d,
             "This member does not take the lock: commits were acknowledged up to {} on timeline {}, but its "
             "WAL ends at {} on timeline {}. Start the members that have them. To accept their loss, {}run "
             "pgherd ctl failover --candidate {}.",
             to_string(acknowledged.lsn), acknowledged.timeline.value, to_string(f.wal.position.lsn),
             f.wal.position.timeline.value, first, join_command({f.self().text()}));
         d.needs_operator = true;
         stay_out_for_now(f, d);
     },
     "no-promotion-with-less-wal"},

    {"lags-behind-the-last-leader",
     "This member lags behind the last leader by more than maximum_lag_on_failover.", "Who may take the lock",
     false, [](const Facts& f) { return f.race.lags && !f.request.ignores_lag; }, stay_out_or_fetch},

    {"timeline-is-too-low", "The cluster has been on a higher timeline than this member.",
     "Patroni: is_healthiest_node", false,
     [](const Facts& f) { return f.race.timeline_too_low && !f.request.wants_me; }, stay_out},

    {"data-from-before-a-restore",
     "The cluster was restored to an earlier point in time, and this member still has the data from before "
     "the restore. It leaves the lock to a member with the restored data.",
     "A restore", true, [](const Facts& f) { return f.before_restore && !f.forced; },
     [](const Facts& f, Decision& d) {
         stay_out(f, d);
         say(d,
             "This member's data predates the restore of the cluster, so it does not take the lock. It waits "
             "for a member with the restored data. If none is left, a failover to this member (pgherd ctl "
             "failover --candidate {}) undoes the restore.",
             join_command({f.self().text()}));
         d.needs_operator = true;
     }},

    {"ask-before-taking-the-lock", "There is no leader. The other members are asked for their WAL positions.",
     "Who may take the lock", true, [](const Facts& f) { return !f.race.answered; },
     [](const Facts& f, Decision& d) { act(d, AskPeers{f.race.others}); }},

    {"candidate-goes-first",
     "An administrator requested another member as the leader, and that member is available.",
     "A planned switchover", false, [](const Facts& f) { return f.request.candidate_lives.has_value(); },
     [](const Facts& f, Decision& d) {
         say(d, "This member does not take the lock: an administrator requested {} as the leader.",
             f.request.candidate_lives->text());
         ask_peers_again(f, d);
     }},

    {"another-primary-is-reachable",
     "Another member is still running as a primary. This member does not take the lock.",
     "Who may take the lock", true, [](const Facts& f) { return f.race.primary.has_value(); },
     [](const Facts& f, Decision& d) {
         if (f.race.primary_is_newer)
             return stay_out_because(f, d, *f.race.primary, "is a primary on a newer timeline");
         say(d, "This member does not take the lock: {} is still running as a primary.",
             f.race.primary->text());
         ask_peers_again(f, d);
     }},

    {"ahead-peer-blocks-promotion", "Another eligible member has more WAL. It takes precedence.",
     "Who may take the lock", true,
     [](const Facts& f) { return f.race.ahead && (!f.request.wants_me || f.request.yields_to_more_wal); },
     [](const Facts& f, Decision& d) { stay_out_because(f, d, *f.race.ahead, "has more WAL"); }},

    {"peer-reads-its-own-wal",
     "Replication is asynchronous, and another member has just started and may have more WAL. It is given "
     "three seconds to respond.",
     "Who may take the lock", false, [](const Facts& f) { return f.race.undecided && !f.request.wants_me; },
     [](const Facts& f, Decision& d) {
         stay_out_because(f, d, *f.race.undecided, "is still reading its WAL, and may have more");
     }},

    {"preferred-peer-goes-first",
     "Another member has as much WAL and is a better candidate: by free disk space, copies of the logical "
     "slots, WAL left to replay, or priority. It takes precedence.",
     "Patroni: is_healthiest_node", false,
     [](const Facts& f) { return f.race.preferred && !f.request.wants_me; },
     [](const Facts& f, Decision& d) {
         stay_out_because(f, d, *f.race.preferred, "has as much WAL and is preferred");
     }},

    {"reachable-peer-goes-first",
     "This member cannot be reached at its address, and another member can take over without a loss. That "
     "member gets ten seconds to do so.",
     "Who counts as a member", false, [](const Facts& f) { return f.race.reachable && !f.request.wants_me; },
     [](const Facts& f, Decision& d) {
         stay_out_because(f, d, *f.race.reachable, "can be reached at its address, unlike this member");
     }},

    {"voters-may-keep-the-last-leader",
     "The last leader may still be running without the store. Too few members of the synchronous set have "
     "confirmed that they do not support it. This also blocks a manual failover, until failsafe_mode is "
     "disabled.",
     "When the store is silent", true, [](const Facts& f) { return f.race.voters_may_keep_leader; },
     [](const Facts& f, Decision& d) {
         say(d,
             "This member does not take the lock: {} may still be running without the store, and too few "
             "members have confirmed that they do not support it{}.",
             f.view.sync.leader.text(), f.request.wants_me ? " (failsafe_mode: false overrides this)" : "");
         stay_out_for_now(f, d);
     },
     "not-beside-a-failsafe-leader"},

    {"too-few-votes",
     "Commits are acknowledged by a quorum, and too few of its members are reachable to guarantee that no "
     "commit is missing here.",
     "Synchronous standbys", true, [](const Facts& f) { return !f.race.votes_suffice; }, stay_out_for_now},

    {"wait-for-the-former-voters",
     "The store has lost the record of the synchronous set, and a member of that set has not reported its "
     "WAL position. It may have commits that are missing here.",
     "When the store has lost its records", true, [](const Facts& f) { return f.race.missing && !f.forced; },
     [](const Facts& f, Decision& d) {
         say(d,
             "The store has lost its records, and {0} may have commits that are missing here. This member "
             "waits for it. If {0} is permanently lost, a failover ends the wait (pgherd ctl failover "
             "--candidate {1}).",
             f.race.missing->text(), f.self().text());
         d.needs_operator = !f.view.member(*f.race.missing);
         stay_out_for_now(f, d);
     }},

    {"take-the-lock",
     "There is no leader, and no other member is a better candidate. This member takes the lock.",
     "Who may take the lock", false, [](const Facts&) { return true; },
     [](const Facts&, Decision& d) { act(d, AcquireLock{}); }},
};

}  // namespace

constinit const std::span<const Rule> kUnlockedRules = kDown;
constinit const std::span<const Rule> kRaceRules = kRace;

}  // namespace pgherd::ha
