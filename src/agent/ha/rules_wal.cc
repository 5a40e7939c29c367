// This member does not have the lock, and its disk or the leader's may have lost WAL. What keeps such a
// member from leading is in the tables of the recovery, the race and the promotion.
#include "agent/ha/rule.h"
#include "lib/base/command_words.h"

namespace pgherd::ha {

namespace {

void explain_unusable_wal(const Facts& f, Decision& d) {
    if (f.wal.rewritten)
        say(d,
            "Acknowledged commits are missing here: the WAL was reset, or an older copy of the data was "
            "started without pgherd. This member waits for another member to become the leader. If there is "
            "none, accept the loss: run pgherd ctl pause, start PostgreSQL as a primary with pg_ctl, and run "
            "pgherd ctl resume.");
    else
        say(d,
            "PostgreSQL cannot reach a consistent state: its WAL is missing or damaged from {} on. This "
            "member waits for another member to become the leader. If there is none, put the WAL back or "
            "restore a backup.",
            to_string(f.wal.position.lsn));
}

void explain_kept_commits(const Facts& f, Decision& d) {
    const std::string name = join_command({f.self().text()});
    if (f.standby)
        say(d,
            "This member has commits that are missing on the leader {0}, and they may have been "
            "acknowledged. Its data is kept read-only. Copy what you need, and then discard them with pgherd "
            "ctl reinit {1} --force. To discard the leader's newer commits instead, run pgherd ctl failover "
            "--candidate {1}.",
            f.leader.text(), name);
    else
        say(d,
            "This member may have acknowledged commits that are missing on the leader {}. Its data is kept, "
            "but PostgreSQL is not running. To discard the data, run pgherd ctl reinit {} --force.",
            f.leader.text(), name);
}

constexpr Rule kStoredWal[] = {
    {"read-the-wal", "PostgreSQL is down. Its WAL is checked before it is started or rewound.",
     "A disk that has lost WAL", false, [](const Facts& f) { return !f.seen.stored_wal; },
     [](const Facts& f, Decision& d) { act(d, ReadWal{f.wal.acknowledged}); }},

    {"incomplete-wal-waits-for-a-leader",
     "WAL that PostgreSQL needs to reach a consistent state is missing, or has been replaced by other WAL. "
     "There is no leader to fetch it from, so PostgreSQL is not started.",
     "A disk that has lost WAL", true,
     [](const Facts& f) {
         const Member* leader = f.view.leader_member();
         return f.wal.incomplete && !(f.seen.store_ok && !f.seen.doubt && leader && leader->takes_writes());
     },
     [](const Facts& f, Decision& d) {
         explain_unusable_wal(f, d);
         if (f.now - f.seen.stored_wal->read_at >= kCompareAgain) act(d, ReadWal{f.wal.acknowledged});
         d.needs_operator = true;
     }},
};

constexpr Rule kLostWal[] = {
    {"keep-commits-that-the-leader-lacks",
     "This member has commits that are missing on the leader, and the leader was promoted without proof that "
     "it had all acknowledged commits. The data is not rewound. PostgreSQL runs read-only until an "
     "administrator decides.",
     "A disk that has lost WAL", true,
     [](const Facts& f) { return f.memory.rewind == Memory::Rewind::refused; },
     [](const Facts& f, Decision& d) {
         explain_kept_commits(f, d);
         d.needs_operator = true;
         if (f.backed_off) return wake_at(d, *f.memory.retry_after);
         if (f.down && !f.wal.incomplete) act(d, StartStandby{});
         if (f.standby && f.seen.following != MemberName()) act(d, Follow{});
     }},

    {"replace-a-primary-that-has-lost-wal",
     "This former primary has lost WAL, so its tables may have changes that pg_rewind cannot find. The data "
     "directory is moved aside, so that it can be re-cloned from the leader.",
     "A disk that has lost WAL", true,
     [](const Facts& f) { return f.wal.ends_before_fork || (f.wal.incomplete && f.former_primary); },
     [](const Facts& f, Decision& d) {
         if (!f.seen.self.remove_data_on_divergence)
             return hold(d, "This former primary has lost WAL and cannot be rewound",
                         "remove_data_directory_on_diverged_timelines");
         if (f.backed_off) return wake_at(d, *f.memory.retry_after);
         if (f.rejoin.ask_due) act(d, AskUpstream{f.leader});
         if (f.rejoin.upstream_known && f.rejoin.leader_checkpointed) act(d, Quarantine{});
     }},
};

}  // namespace

constinit const std::span<const Rule> kStoredWalRules = kStoredWal;
constinit const std::span<const Rule> kLostWalRules = kLostWal;

}  // namespace pgherd::ha
