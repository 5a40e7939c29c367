// What this member is told to do: to end, to restart PostgreSQL, to make a new copy of the data, to take over
// changed settings.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

constexpr Duration kSuccession =
    std::chrono::seconds(2);  // how long a leader that ends waits for the next one

// That may take hours, and the next agent begins it again or discards it anyway.
bool fills_the_directory(const Facts& f) {
    return f.busy && (f.seen.running->operation == Operation::clone ||
                      f.seen.running->operation == Operation::upgrade ||
                      f.seen.running->operation == Operation::bootstrap);
}

bool somebody_else_may_lead(const Facts& f) {
    return std::ranges::any_of(f.view.members, [&](const auto& entry) {
        return entry.first != f.self() && entry.second.tags.may_lead();
    });
}

constexpr Rule kEnding[] = {
    {"end-while-paused", "The agent is told to end while the cluster is paused. PostgreSQL runs on.",
     "Patroni: shutdown", false,
     [](const Facts& f) { return f.paused && (!f.busy || fills_the_directory(f)); },
     [](const Facts&, Decision& d) { act(d, EndAgent{}); }},

    {"end-waits-for-postgres",
     "The agent is told to end, and PostgreSQL is stopping or has another operation under way. The agent "
     "keeps the lock and waits, but not for the copy of a data directory.",
     "Patroni: shutdown", false,
     [](const Facts& f) { return f.stopping || (f.busy && !(f.down && fills_the_directory(f))); }, keep_lock},

    {"checkpoint-before-the-end",
     "The agent is told to end while it leads, and another member may lead next. PostgreSQL writes a "
     "checkpoint while clients still go on, so that it stops quickly afterwards.",
     "A planned switchover", false,
     [](const Facts& f) { return f.wait_for_poolers && f.checkpoint_first && somebody_else_may_lead(f); },
     make_checkpoint},

    {"end-waits-for-poolers",
     "The agent is told to end while it leads, and another member may lead next. First the poolers get a "
     "moment to let transactions end and to hold their clients.",
     "A planned switchover", false,
     [](const Facts& f) { return f.wait_for_poolers && somebody_else_may_lead(f); }, wait_for_poolers},

    {"end-stops-postgres", "The agent is told to end. It stops PostgreSQL first.", "Patroni: shutdown", true,
     [](const Facts& f) { return !f.down; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{f.primary ? StopKind::graceful : StopKind::standby});
     }},

    {"end-gives-up-the-lease",
     "The agent is told to end, and PostgreSQL is stopped. The agent gives up its lease, so that another "
     "member can lead at once.",
     "Patroni: shutdown", false, [](const Facts& f) { return !f.seen.lease_given_up; },
     [](const Facts& f, Decision& d) {
         d.memory.led_until_the_end = d.memory.led_until_the_end || f.lock_recorded;
         act(d, GiveUpLease{});
     }},

    {"end-waits-for-the-next-leader",
     "This member led until its agent was told to end. Candidates ask the last leader before they take "
     "over, and lose time if it does not answer. So the agent stays until another member leads, but two "
     "seconds at most.",
     "Patroni: shutdown", false,
     [](const Facts& f) {
         return f.memory.led_until_the_end && !f.another_leads && somebody_else_may_lead(f) &&
                f.now < *f.seen.lease_given_up + kSuccession;
     },
     [](const Facts& f, Decision& d) { wake_at(d, *f.seen.lease_given_up + kSuccession); }},

    {"end", "The agent is told to end, and nothing is left to do.", "Patroni: shutdown", false,
     [](const Facts&) { return true; }, [](const Facts&, Decision& d) { act(d, EndAgent{}); }},
};

bool counted_on(const Facts& f) {
    return (f.view.sync.contains(f.self()) || f.view.sync.leader == f.self()) && !f.seen.asked.by_force;
}

bool unreadable(const Facts& f) {
    return f.seen.pg.data == DataDirectory::unreadable;
}

// It runs as a primary, or would start as one.
bool restarts_as_primary(const Facts& f) {
    return f.primary ||
           (!f.standby && f.seen.pg.data == DataDirectory::valid && !f.seen.pg.standby_configured);
}

template <class Refusal>
void refuse(const Facts& f, Decision& d, std::string_view why) {
    d.text = why;
    keep_lock(f, d);
    act(d, Refusal{});
}

constexpr Rule kUser[] = {
    {"reinitialize-would-discard-commits",
     "A new copy of the data is wanted here, but this member has commits that the leader lacks. That takes "
     "force.",
     "A disk that has lost WAL", false,
     [](const Facts& f) {
         const bool undecided = f.rejoin.has_own_commits && f.memory.rewind == Memory::Rewind::check;
         return f.seen.asked.to_reinitialize && !f.seen.asked.by_force &&
                (undecided || f.memory.rewind == Memory::Rewind::refused);
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseReinitialize>(f, d,
                                    "This member is not reinitialized: it has commits that the leader lacks "
                                    "(force discards them).");
     }},

    {"reinitialize",
     "A user or the steward wants a new copy of the data here. Another member leads, and no commit depends "
     "on this one. PostgreSQL is stopped and the data moved aside.",
     "Patroni: reinitialize", false,
     [](const Facts& f) {
         bool untouchable = f.seen.pg.data == DataDirectory::foreign || unreadable(f);
         return f.seen.asked.to_reinitialize && f.seen.store_ok && f.another_leads && !counted_on(f) &&
                !untouchable;
     },
     [](const Facts& f, Decision& d) {
         d.memory.returns_in_pause = f.paused;
         act(d, Reinitialize{});
     }},

    {"reinitialize-refused",
     "A user wants a new copy of the data here, but this member leads, or it could not be spared in time.",
     "Patroni: reinitialize", false,
     [](const Facts& f) {
         return f.seen.asked.to_reinitialize && (f.lock_recorded || f.now >= f.seen.asked.reinitialize_until);
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseReinitialize>(
             f, d,
             f.lock_recorded ? "This member is not reinitialized: it has become the leader."
             : counted_on(f) ? "This member is not reinitialized: it still counts as synchronous, and the "
                               "leader does not replace it (force does it anyway)."
             : unreadable(f) ? "This member is not reinitialized: its data directory cannot be read now."
                             : "This member is not reinitialized: no other member leads.");
     }},

    {"restart-refused-while-starting", "A user wants a restart, but PostgreSQL is still starting.",
     "Patroni: restart", false, [](const Facts& f) { return f.seen.asked.to_restart && f.starting; },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d, "PostgreSQL is not restarted: it is still starting.");
     }},

    {"restart-refused-without-data",
     "A user wants a restart, but PostgreSQL is down and the data directory cannot be read.",
     "Patroni: restart", false,
     [](const Facts& f) { return f.seen.asked.to_restart && f.down && unreadable(f); },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d, "PostgreSQL is not restarted: the data directory cannot be read now.");
     }},

    {"restart-refused-without-the-lock",
     "A user wants a restart that would make PostgreSQL a primary, but this member does not lead.",
     "Patroni: restart", true,
     [](const Facts& f) {
         bool leads = f.lock_held || (f.failsafe_holds && f.primary);
         return f.seen.asked.to_restart && restarts_as_primary(f) && !leads && !f.paused;
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d,
                               "The primary is not restarted: this member does not hold the leader lock.");
     }},

    {"restart-refused-while-recovering",
     "A user wants a restart, but PostgreSQL is down, and is the primary or lacks WAL. The agent starts it "
     "by "
     "itself when its WAL allows that.",
     "A disk that has lost WAL", false,
     [](const Facts& f) {
         const bool unchecked = (restarts_as_primary(f) && f.lock_held) || f.wal.incomplete;
         return f.seen.asked.to_restart && f.down && unchecked && !f.paused;
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d,
                               "PostgreSQL is not restarted: it is down, and the agent is recovering it.");
     }},

    {"checkpoint-before-restart",
     "A user wants a restart of the primary. PostgreSQL writes a checkpoint while clients still go on, so "
     "that it stops quickly afterwards.",
     "A planned switchover", false,
     [](const Facts& f) { return f.seen.asked.to_restart && f.wait_for_poolers && f.checkpoint_first; },
     make_checkpoint},

    {"restart-waits-for-poolers",
     "A user wants a restart of the primary. First the poolers get a moment to let transactions end and to "
     "hold their clients.",
     "A planned switchover", false,
     [](const Facts& f) { return f.seen.asked.to_restart && f.wait_for_poolers; }, wait_for_poolers},

    {"restart-requested", "A user wants a restart, now or at a time that has come.", "Patroni: restart",
     false, [](const Facts& f) { return f.seen.asked.to_restart; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Restart{restarts_as_primary(f)});
     }},
};

constexpr Rule kUpkeep[] = {
    {"checkpoint-after-promotion",
     "The leader was promoted. It writes a checkpoint, on which others wait before they rewind. A large one "
     "is left to PostgreSQL's own pace while all members follow.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return f.lock_held && f.primary && f.seen.store_ok && f.memory.checkpoint_due && !f.backed_off &&
                !f.succession.checkpoint_can_wait;
     },
     [](const Facts&, Decision& d) { act(d, Checkpoint{}); }},

    {"copy-logical-slots",
     "The leader has permanent logical slots of which this standby has no copy. PostgreSQL restarts with "
     "copies, "
     "so that they survive a failover.",
     "Patroni: copy_logical_slots", false,
     [](const Facts& f) {
         return f.seen.lacks_slots && f.another_leads && f.standby && f.seen.pg.streaming() && !f.paused &&
                !f.backed_off;
     },
     [](const Facts&, Decision& d) { act(d, CopySlots{}); }},

    {"config-changed", "Settings have changed. PostgreSQL reloads them.", "Patroni: reload_config", false,
     [](const Facts& f) { return f.seen.asked.to_reload && f.seen.pg.running(); },
     [](const Facts&, Decision& d) { act(d, Reload{}); }},
};

}  // namespace

constinit const std::span<const Rule> kEndingRules = kEnding;
constinit const std::span<const Rule> kUserRules = kUser;
std::span<const Rule> upkeep() {
    return kUpkeep;
}

}  // namespace pgherd::ha
