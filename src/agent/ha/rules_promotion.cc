// This member has the lock, confirmed, and PostgreSQL runs as a standby. The last rule promotes it; every
// rule before it is a reason not to, or a step that comes first.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

constexpr Duration kRecruitAgain = std::chrono::milliseconds(20);

std::vector<MemberName> voters(const Facts& f) {
    std::vector<MemberName> others = f.view.sync.standbys;
    std::erase(others, f.self());
    return others;
}

// The mark of a restore is in the same record, and stays there.
void claim_unused_timeline(const Facts& f, Decision& d) {
    act(d, ClaimTimeline{f.unused_timeline, f.restored, f.wal.unverified_from});
}

constexpr Rule kPromotion[] = {
    {"must-not-promote",
     "This member holds the lock, but its tags prevent its promotion. It releases the lock.",
     "Who may take the lock", false, [](const Facts& f) { return !f.seen.self.may_lead; }, release_lock},

    {"both-sites-were-promoted",
     "Each site was promoted by a failover that did not know of the other. Both stay read-only until an "
     "administrator chooses one.",
     "Two sites", false, [](const Facts& f) { return f.site.contested; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         say(d,
             "Both {} and {} were promoted, so both stay read-only. Run pgherd ctl site failover on the site "
             "whose data you want to keep.",
             f.site.state->name, f.site.state->other);
         d.needs_operator = true;
     }},

    {"site-asks-before-taking-writes",
     "This site has been down, and the other site may have taken over meanwhile. It is asked before "
     "PostgreSQL is promoted.",
     "Two sites", true, [](const Facts& f) { return f.site.closed; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (!f.site.unanswered) return;
         say(d,
             "This site has been down, and cannot ask {0} whether it has taken over, so it stays read-only. "
             "Restore the connection. "
             "If {0} certainly accepts no writes, run pgherd ctl site failover here, or set "
             "site.failover_term to {1}.",
             f.site.state->other, f.site.state->next_own_term());
         d.needs_operator = true;
     }},

    {"peer-has-the-last-record",
     "This member lacks the last WAL of the other site and is not receiving it, but another member has it. "
     "The lock is released.",
     "Two sites", false, [](const Facts& f) { return f.site.peer_has_last_record; },
     [](const Facts& f, Decision& d) {
         const FailoverRequest* wanted = f.request.wanted;
         if (wanted && wanted->candidate == f.self()) act(d, ClearRequest{wanted->modified});
         stand_back_for({}, d);
         release_lock(f, d);
     }},

    {"site-fetches-the-last-record",
     "The other site has handed over, but this member lacks its last WAL. It fetches that WAL from there "
     "before it is promoted.",
     "Two sites", true, [](const Facts& f) { return f.site.lacks_last_record; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.seen.following && !f.backed_off) act(d, Follow{other_site()});
         wake_at(d, f.now + kFlush);
         if (f.site.fetch_stalls) ask_peers_again(f, d);
         if (f.seen.pg.reads_own_wal || (f.site.other && !f.site.fetch_has_failed)) return;
         d.needs_operator = true;
         if (f.site.other)
             return say(
                 d,
                 "This member cannot fetch the last WAL of {0}; PostgreSQL's log has the reason. Start "
                 "a member that has this WAL. If none is left, run pgherd ctl site failover in {0}, "
                 "which loses any commits that {0} has not received from this site.",
                 f.site.state->other);
         say(d,
             "This member lacks the last WAL of {0}, which is unreachable. Restore the connection, or run "
             "pgherd ctl site failover to accept the loss.",
             f.site.state->other);
     }},

    {"promotion-failed",
     "The promotion failed. This member releases the lock and leaves it to other members for a while.",
     "Patroni: is_healthiest_node", false,
     [](const Facts& f) {
         return f.memory.pre_promote_failed && f.now < *f.memory.pre_promote_failed + f.seen.config.ttl;
     },
     release_lock},

    {"won-on-an-old-picture",
     "Another member was the leader between this member's last read of the store and its acquiring the lock. "
     "It releases the lock and re-evaluates.",
     "Who may take the lock", true, [](const Facts& f) { return f.won_on_old_news; }, release_lock,
     "no-promotion-with-less-wal"},

    {"check-the-store-before-promotion",
     "This member found that it holds the lock without having queried any member, or another member knows of "
     "newer records than it sees. It verifies that the store was not restored from a snapshot.",
     "When the store has lost its records", true,
     [](const Facts& f) { return f.memory.lock_unchecked || f.seen.peer_knows_more; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.memory.lock_unchecked && !f.race.in_progress) act(d, AskPeers{f.race.others});
     },
     "compare-before-promotion"},

    {"lease-too-short-to-promote",
     "The lease expires too soon for a promotion. The agent waits for it to be renewed.",
     "The lease and the guard", false, [](const Facts& f) { return f.lock_held && f.now >= f.stop_at; },
     keep_lock},

    {"not-beside-a-failsafe-leader",
     "This member holds the lock, but the last leader may still be running without the store. It queries the "
     "synchronous set again, or releases the lock.",
     "When the store is silent", true,
     [](const Facts& f) {
         return f.failsafe_leader_lives || f.race.failsafe_forbids || f.race.voters_may_keep_leader;
     },
     [](const Facts& f, Decision& d) {
         bool heard = f.race.asked_lately || f.race.others.empty();
         if (f.failsafe_leader_lives || f.race.failsafe_forbids || heard) return release_lock(f, d);
         keep_lock(f, d);
         if (!f.race.in_progress) act(d, AskPeers{f.race.others});
     },
     "failsafe-leader-lives,failsafe-forbids,voters-may-keep-the-last-leader"},

    {"recruited-in-vain",
     "Too few members of the synchronous set have disconnected from the former leader, whose lease has now "
     "expired. This member releases the lock, so that the election is repeated.",
     "Before the lease ends", false,
     [](const Facts& f) {
         return f.takeover.must_recruit && !f.takeover.recruited && f.now >= *f.seen.former_leader_until;
     },
     release_lock},

    {"leave-before-promotion",
     "This member took the lock from a leader whose lease may still be valid. Its PostgreSQL stops receiving "
     "WAL from that leader.",
     "Before the lease ends", false,
     [](const Facts& f) { return f.takeover.must_recruit && !f.takeover.has_left; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Follow{});
     }},

    {"recruit-before-promotion",
     "The former leader's lease may still be valid. This member waits until enough members of the "
     "synchronous set have disconnected from it that it cannot acknowledge commits.",
     "Before the lease ends", true,
     [](const Facts& f) { return f.takeover.must_recruit && !f.takeover.recruited; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.now - f.seen.peers.asked >= kRecruitAgain && !f.race.in_progress)
             act(d, AskPeers{voters(f), true});
         wake_at(d, f.now + kRecruitAgain);
     }},

    {"fetch-before-promotion",
     "A member of the synchronous set disconnected from the former leader with more WAL. This member fetches "
     "that WAL first.",
     "Before the lease ends", true, [](const Facts& f) { return f.takeover.ahead.has_value(); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.seen.following != f.takeover.ahead) act(d, Follow{*f.takeover.ahead});
         wake_at(d, f.now + kRecruitAgain);
     },
     "no-promotion-with-less-wal"},

    {"no-promotion-with-less-wal",
     "This member holds the lock, but the store or another member shows that it is missing WAL. It releases "
     "the lock.",
     "A disk that has lost WAL", true, [](const Facts& f) { return f.wal.ahead || f.wal.behind_store; },
     release_lock},

    {"compare-before-promotion",
     "This member holds the lock, but has no proof that it has all acknowledged commits. All members are "
     "asked for their WAL positions, and those that are starting are given time to respond.",
     "A disk that has lost WAL", true,
     [](const Facts& f) { return f.wal.suspect && (!f.wal.compared || f.wal.awaits); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         ask_everybody(f, d);
     }},

    {"synchronous-set-before-promotion",
     "Before promotion, this member takes over the synchronous set, so that no other member of the set can "
     "be promoted as well.",
     "Synchronous standbys", true, [](const Facts& f) { return f.before_promotion.has_value(); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         perform_step(d, *f.before_promotion);
         // Clients wait, so the store is asked for both at the same time.
         if (!f.timeline_claimed && !f.off("timeline-before-promotion")) claim_unused_timeline(f, d);
     }},

    {"timeline-before-promotion", "Before promotion, this member claims an unused timeline ID.", "Timelines",
     true, [](const Facts& f) { return !f.timeline_claimed; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         claim_unused_timeline(f, d);
     }},

    {"promote", "This member holds the lock, and its PostgreSQL is a standby. It is promoted.",
     "A failover, round by round", false, [](const Facts&) { return true; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Promote{f.timeline_claimed ? f.view.claim.timeline : Timeline{}});
     }},
};

}  // namespace

constinit const std::span<const Rule> kPromotionRules = kPromotion;

}  // namespace pgherd::ha
