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
    {"must-not-promote", "This member has the lock, but its tags forbid it to lead. It gives the lock back.",
     "Who may take the lock", false, [](const Facts& f) { return !f.seen.self.may_lead; }, release_lock},

    {"promotion-failed",
     "The promotion failed. This member gives the lock back and leaves it to others for a while.",
     "Patroni: is_healthiest_node", false,
     [](const Facts& f) {
         return f.memory.pre_promote_failed && f.now < *f.memory.pre_promote_failed + f.seen.config.ttl;
     },
     release_lock},

    {"won-on-an-old-picture",
     "Another member has led between this member's last news and its winning of the lock. It gives the lock "
     "back and looks again.",
     "Who may take the lock", true, [](const Facts& f) { return f.won_on_old_news; }, release_lock,
     "no-promotion-with-less-wal"},

    {"check-the-store-before-promotion",
     "This member has found the lock in the store without asking anybody, or another member recalls newer "
     "records than it sees. It makes sure that the store was not restored from a snapshot.",
     "When the store has lost its records", true,
     [](const Facts& f) { return f.memory.lock_unchecked || f.seen.peer_knows_more; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.memory.lock_unchecked && !f.race.in_progress) act(d, AskPeers{f.race.others});
     },
     "compare-before-promotion"},

    {"lease-too-short-to-promote",
     "The lease ends too soon for a promotion. The agent waits for its renewal.", "The lease and the guard",
     false, [](const Facts& f) { return f.lock_held && f.now >= f.stop_at; }, keep_lock},

    {"not-beside-a-failsafe-leader",
     "This member has the lock, but the last leader may go on without the store. It asks the synchronous set "
     "again, or gives the lock back.",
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
     "Too few members of the synchronous set have left the former leader, and its lease has ended meanwhile. "
     "This member gives the lock back, so that all compare themselves anew.",
     "Before the lease ends", false,
     [](const Facts& f) {
         return f.takeover.must_recruit && !f.takeover.recruited && f.now >= *f.seen.former_leader_until;
     },
     release_lock},

    {"leave-before-promotion",
     "This member has taken the lock from a leader that may still have its lease. Its PostgreSQL stops to "
     "receive from that one.",
     "Before the lease ends", false,
     [](const Facts& f) { return f.takeover.must_recruit && !f.takeover.has_left; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Follow{});
     }},

    {"recruit-before-promotion",
     "The former leader may still have its lease. This member waits until so many members of the synchronous "
     "set have left it that it can acknowledge no commit.",
     "Before the lease ends", true,
     [](const Facts& f) { return f.takeover.must_recruit && !f.takeover.recruited; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.now - f.seen.peers.asked >= kRecruitAgain && !f.race.in_progress)
             act(d, AskPeers{voters(f), true});
         wake_at(d, f.now + kRecruitAgain);
     }},

    {"fetch-before-promotion",
     "A member of the synchronous set has left the former leader with more WAL. This member fetches it from "
     "there first.",
     "Before the lease ends", true, [](const Facts& f) { return f.takeover.ahead.has_value(); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.seen.following != f.takeover.ahead) act(d, Follow{*f.takeover.ahead});
         wake_at(d, f.now + kRecruitAgain);
     },
     "no-promotion-with-less-wal"},

    {"no-promotion-with-less-wal",
     "This member has the lock, but the store or another member shows that it lacks WAL. It gives the lock "
     "back.",
     "A disk that has lost WAL", true, [](const Facts& f) { return f.wal.ahead || f.wal.behind_store; },
     release_lock},

    {"compare-before-promotion",
     "This member has the lock, but no proof that it has all acknowledged commits. All members are asked how "
     "far their WAL goes, and those that are starting get time to tell.",
     "A disk that has lost WAL", true,
     [](const Facts& f) { return f.wal.suspect && (!f.wal.compared || f.wal.awaits); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         ask_everybody(f, d);
     }},

    {"synchronous-set-before-promotion",
     "Before the promotion this member takes over the synchronous set, so that no other member of it can be "
     "promoted, too.",
     "Synchronous standbys", true, [](const Facts& f) { return f.before_promotion.has_value(); },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         perform_step(d, *f.before_promotion);
         // Clients wait, so the store is asked for both at the same time.
         if (!f.timeline_claimed && !f.off("timeline-before-promotion")) claim_unused_timeline(f, d);
     }},

    {"timeline-before-promotion",
     "Before the promotion this member claims a timeline number that nobody has used.", "Timelines", true,
     [](const Facts& f) { return !f.timeline_claimed; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         claim_unused_timeline(f, d);
     }},

    {"promote", "This member has the lock, and its PostgreSQL is a standby. It is promoted.",
     "A failover, round by round", false, [](const Facts&) { return true; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Promote{f.timeline_claimed ? f.view.claim.timeline : Timeline{}});
     }},
};

}  // namespace

constinit const std::span<const Rule> kPromotionRules = kPromotion;

}  // namespace pgherd::ha
