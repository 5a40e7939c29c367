// This member has the lock, and its primary has crashed or hands over. Clients do not wait for what the next
// primary does not need: a crash recovery, the archive, or the end of the last processes.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

constexpr Duration kAskSuccessorAgain = std::chrono::milliseconds(10);

void give_up_recovery(const Facts& f, Decision& d) {
    d.memory.unfit = true;
    if (f.seen.pg.process_crashed) d.memory.crashed_at = f.now;
}

constexpr Rule kGivingWay[] = {
    {"failover-instead-of-recovery",
     "The primary has crashed. A synchronous standby is ready, and can take over faster than crash recovery "
     "would finish. The lock is released.",
     "A crash of the primary", false,
     [](const Facts& f) {
         return f.succession.sooner && (f.seen.pg.writes_ended || (f.down && !f.busy)) && !f.makes_a_primary;
     },
     [](const Facts& f, Decision& d) {
         say(d,
             "The primary has crashed, and {} can take over faster than crash recovery would finish. The "
             "lock is released.",
             f.succession.sooner->text());
         give_up_recovery(f, d);
         stand_back_for(MemberName(), d);
         release_lock(f, d);
     }},

    {"recovery-gives-way",
     "The primary is in crash recovery. A synchronous standby is ready and can take over sooner, so "
     "PostgreSQL is killed.",
     "A crash of the primary", false,
     [](const Facts& f) { return f.succession.sooner && !f.down && !f.stopping; },
     [](const Facts& f, Decision& d) {
         give_up_recovery(f, d);
         keep_lock(f, d);
         act(d, Stop{StopKind::immediate});
     }},

    {"ask-who-has-the-shutdown-checkpoint",
     "The primary is switching over, and has written its shutdown checkpoint. It keeps the lock until a "
     "candidate has replayed that checkpoint, or PostgreSQL has exited.",
     "A planned switchover", true,
     [](const Facts& f) { return f.succession.hands_over && !f.succession.successor_has_all; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (!f.race.in_progress && !f.race.others.empty() &&
             f.now >= f.seen.peers.asked + kAskSuccessorAgain)
             act(d, AskPeers{f.race.others, true});
         wake_at(d, f.now + kAskSuccessorAgain);
     }},

    {"release-while-postgres-ends",
     "A candidate has replayed the shutdown checkpoint of this primary. The lock is released while "
     "PostgreSQL is still archiving and freeing its memory.",
     "A planned switchover", false, [](const Facts& f) { return f.succession.hands_over; },
     [](const Facts& f, Decision& d) {
         d.memory.led_until_the_end = f.ends;
         release_lock(f, d);
     }},
};

}  // namespace

constinit const std::span<const Rule> kSuccessionRules = kGivingWay;

}  // namespace pgherd::ha
