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

// Without a successor a pooler has nowhere to go. A gateway outlives this member, and waits for its return.
bool end_waits_for_clients(const Facts& f) {
    return f.wait_for_poolers && (somebody_else_may_lead(f) || f.gateways_are_awaited);
}

constexpr Rule kEnding[] = {
    {"end-while-paused", "The agent is shutting down while the cluster is paused. PostgreSQL keeps running.",
     "Patroni: shutdown", false,
     [](const Facts& f) { return f.paused && (!f.busy || fills_the_directory(f)); },
     [](const Facts&, Decision& d) { act(d, EndAgent{}); }},

    {"end-interrupts-a-start",
     "The agent is shutting down, and a standby that was started without a leader may be waiting for WAL. "
     "The agent stops waiting for it.",
     "Trying again", false, starts_without_a_leader, [](const Facts&, Decision& d) { act(d, Interrupt{}); }},

    {"end-waits-for-postgres",
     "The agent is shutting down, and PostgreSQL is stopping or has another operation in progress. The agent "
     "keeps the lock and waits, unless the operation is a clone.",
     "Patroni: shutdown", false,
     [](const Facts& f) { return f.stopping || (f.busy && !(f.down && fills_the_directory(f))); }, keep_lock},

    {"checkpoint-before-the-end",
     "The leader's agent is shutting down, and clients will wait for the next primary. PostgreSQL runs a "
     "checkpoint "
     "while still serving them, so that it shuts down quickly afterwards.",
     "A planned switchover", false,
     [](const Facts& f) { return end_waits_for_clients(f) && f.checkpoint_first; }, make_checkpoint},

    {"end-waits-for-poolers",
     "The leader's agent is shutting down, and another member can take over or a gateway is reporting. The "
     "poolers and gateways first get a moment to finish transactions and pause their clients.",
     "A planned switchover", false, end_waits_for_clients, wait_for_poolers},

    {"standby-end-waits-for-gateways",
     "A standby's agent is shutting down. The gateways first get a moment to move their sessions away.",
     "Waiting for gateways", false, [](const Facts& f) { return f.standby_waits; }, wait_for_poolers},

    {"end-stops-postgres", "The agent is shutting down. It stops PostgreSQL first.", "Patroni: shutdown",
     true, [](const Facts& f) { return !f.down; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Stop{f.primary ? StopKind::graceful : StopKind::standby});
     }},

    {"end-gives-up-the-lease",
     "The agent is shutting down, and PostgreSQL is stopped. The agent releases its lease, so that another "
     "member can take over immediately.",
     "Patroni: shutdown", false, [](const Facts& f) { return !f.seen.lease_given_up; },
     [](const Facts& f, Decision& d) {
         d.memory.led_until_the_end = d.memory.led_until_the_end || f.lock_recorded;
         act(d, GiveUpLease{});
     }},

    {"end-waits-for-the-next-leader",
     "This member was the leader until its agent began to shut down. Candidates query the last leader before "
     "they take over, and lose time if it does not respond. The agent therefore keeps running until there is "
     "a new leader, for at most two seconds.",
     "Patroni: shutdown", false,
     [](const Facts& f) {
         return f.memory.led_until_the_end && !f.another_leads && somebody_else_may_lead(f) &&
                f.now < *f.seen.lease_given_up + kSuccession;
     },
     [](const Facts& f, Decision& d) { wake_at(d, *f.seen.lease_given_up + kSuccession); }},

    {"end", "The agent is shutting down and has nothing left to do.", "Patroni: shutdown", false,
     [](const Facts&) { return true; }, [](const Facts&, Decision& d) { act(d, EndAgent{}); }},
};

bool counted_on(const Facts& f) {
    return (f.view.sync.contains(f.self()) || f.view.sync.leader == f.self()) && !f.seen.asked.by_force;
}

bool unreadable(const Facts& f) {
    return f.seen.pg.data == DataDirectory::unreadable;
}

bool may_reinitialize(const Facts& f) {
    const bool untouchable = f.seen.pg.data == DataDirectory::foreign || unreadable(f);
    return f.seen.asked.to_reinitialize && f.seen.store_ok && f.another_leads && !counted_on(f) &&
           !untouchable;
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
     "A reinitialization was requested, but this member has commits that are missing on the leader. That "
     "requires force.",
     "A disk that has lost WAL", false,
     [](const Facts& f) {
         const bool undecided = f.rejoin.has_own_commits && f.memory.rewind == Memory::Rewind::check;
         return f.seen.asked.to_reinitialize && !f.seen.asked.by_force &&
                (undecided || f.memory.rewind == Memory::Rewind::refused);
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseReinitialize>(f, d,
                                    "Cannot reinitialize this member: it has commits that are missing on the "
                                    "leader (use force to discard them).");
     }},

    {"reinitialize-waits-for-gateways",
     "A running standby is about to be reinitialized. The gateways first get a moment to move their sessions "
     "away.",
     "Waiting for gateways", false, [](const Facts& f) { return may_reinitialize(f) && f.standby_waits; },
     wait_for_poolers},

    {"reinitialize",
     "A user or the steward requested a reinitialization. Another member is the leader, and no commit "
     "depends on this one. PostgreSQL is stopped and the data is moved aside.",
     "Patroni: reinitialize", false, may_reinitialize,
     [](const Facts& f, Decision& d) {
         d.memory.returns_in_pause = f.paused;
         act(d, Reinitialize{});
     }},

    {"reinitialize-refused",
     "A user requested a reinitialization, but this member is the leader, or could not be taken out of "
     "service in time.",
     "Patroni: reinitialize", false,
     [](const Facts& f) {
         return f.seen.asked.to_reinitialize && (f.lock_recorded || f.now >= f.seen.asked.reinitialize_until);
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseReinitialize>(
             f, d,
             f.lock_recorded ? "Cannot reinitialize this member: it has become the leader."
             : counted_on(f) ? "Cannot reinitialize this member: it is still a synchronous standby, and the "
                               "leader has not replaced it (use force to override)."
             : unreadable(f) ? "Cannot reinitialize this member: its data directory is currently unreadable."
                             : "Cannot reinitialize this member: no other member is the leader.");
     }},

    {"restart-refused-while-starting", "A restart was requested, but PostgreSQL is still starting.",
     "Patroni: restart", false, [](const Facts& f) { return f.seen.asked.to_restart && f.starting; },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d, "Cannot restart PostgreSQL: it is still starting.");
     }},

    {"restart-refused-without-data",
     "A restart was requested, but PostgreSQL is down and the data directory is unreadable.",
     "Patroni: restart", false,
     [](const Facts& f) { return f.seen.asked.to_restart && f.down && unreadable(f); },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d,
                               "Cannot restart PostgreSQL: the data directory is currently unreadable.");
     }},

    {"restart-refused-without-the-lock",
     "A restart was requested that would start PostgreSQL as a primary, but this member is not the leader.",
     "Patroni: restart", true,
     [](const Facts& f) {
         bool leads = f.lock_held || (f.failsafe_holds && f.primary);
         return f.seen.asked.to_restart && restarts_as_primary(f) && !leads && !f.paused;
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d,
                               "Cannot restart the primary: this member does not hold the leader lock.");
     }},

    {"restart-refused-for-another-site",
     "A restart was requested that would start PostgreSQL as a primary, but the other site has been "
     "promoted. It is refused, even if the cluster is paused.",
     "Two sites", false,
     [](const Facts& f) { return f.seen.asked.to_restart && restarts_as_primary(f) && f.site.superseded; },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d, "Cannot restart the primary: the other site has been promoted.");
     }},

    {"restart-refused-while-recovering",
     "A restart was requested, but PostgreSQL is down, and is the primary or is missing WAL. The agent "
     "starts it automatically once its WAL allows that.",
     "A disk that has lost WAL", false,
     [](const Facts& f) {
         const bool unchecked = (restarts_as_primary(f) && f.lock_held) || f.wal.incomplete;
         return f.seen.asked.to_restart && f.down && unchecked && !f.paused;
     },
     [](const Facts& f, Decision& d) {
         refuse<RefuseRestart>(f, d,
                               "Cannot restart PostgreSQL: it is down, and the agent is recovering it.");
     }},

    {"gateways-prepare-restart",
     "A restart of the primary was requested. While clients are still served, the gateways read their "
     "sessions back and wait for slow transactions.",
     "Waiting for gateways", false,
     [](const Facts& f) { return f.seen.asked.to_restart && f.gateways_prepare; }, let_gateways_prepare},

    {"checkpoint-before-restart",
     "A restart of the primary was requested. PostgreSQL runs a checkpoint while still serving clients, so "
     "that it shuts down quickly afterwards.",
     "A planned switchover", false,
     [](const Facts& f) { return f.seen.asked.to_restart && f.wait_for_poolers && f.checkpoint_first; },
     make_checkpoint},

    {"restart-waits-for-poolers",
     "A restart of the primary was requested. The poolers and gateways first get a moment to finish "
     "transactions and "
     "pause their clients.",
     "A planned switchover", false,
     [](const Facts& f) { return f.seen.asked.to_restart && f.wait_for_poolers; }, wait_for_poolers},

    {"standby-restart-waits-for-gateways",
     "A restart of a standby was requested. The gateways first get a moment to move their sessions away.",
     "Waiting for gateways", false, [](const Facts& f) { return f.seen.asked.to_restart && f.standby_waits; },
     wait_for_poolers},

    {"restart-requested", "A restart was requested, or a scheduled restart is due.", "Patroni: restart",
     false, [](const Facts& f) { return f.seen.asked.to_restart; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Restart{restarts_as_primary(f)});
     }},
};

constexpr Rule kUpkeep[] = {
    {"checkpoint-after-promotion",
     "The leader was promoted. It runs a checkpoint, which other members need before they can rewind. A "
     "large one runs at PostgreSQL's own pace as long as all members are following.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return f.lock_held && f.primary && f.seen.store_ok && f.memory.checkpoint_due && !f.backed_off &&
                !f.succession.checkpoint_can_wait;
     },
     [](const Facts&, Decision& d) { act(d, Checkpoint{}); }},

    {"copy-logical-slots",
     "The leader has permanent logical slots that this standby has no copy of. PostgreSQL is restarted with "
     "copies, so that the slots survive a failover.",
     "Patroni: copy_logical_slots", false,
     [](const Facts& f) {
         return f.seen.lacks_slots && f.another_leads && f.standby && f.seen.pg.streaming() && !f.paused &&
                !f.backed_off;
     },
     [](const Facts&, Decision& d) { act(d, CopySlots{}); }},

    {"config-changed", "Settings have changed. PostgreSQL reloads them.", "Patroni: reload_config", false,
     [](const Facts& f) { return f.seen.asked.to_reload && f.seen.pg.running() && f.store_read; },
     [](const Facts&, Decision& d) { act(d, Reload{}); }},
};

}  // namespace

constinit const std::span<const Rule> kEndingRules = kEnding;
constinit const std::span<const Rule> kUserRules = kUser;
std::span<const Rule> upkeep() {
    return kUpkeep;
}

}  // namespace pgherd::ha
