// Something is already under way: an operation of PostgreSQL, a start or stop that nobody has asked for, or
// an outage of the store.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

// Processes that wait for a disk do not end before it answers, not even by SIGKILL. They cannot write either.
bool held_by_its_disk(const Facts& f) {
    return f.memory.unfit && f.seen.running->operation == Operation::stop;
}

std::string_view what_goes_on(Operation operation) {
    switch (operation) {
        case Operation::bootstrap: return "A new cluster is being initialized.";
        case Operation::clone: return "The data is being cloned from another member.";
        case Operation::start: return "PostgreSQL is being started.";
        case Operation::stop: return "PostgreSQL is being stopped.";
        case Operation::promote: return "PostgreSQL is being promoted.";
        case Operation::follow: return "PostgreSQL is being reconfigured to follow another server.";
        case Operation::rewind: return "pg_rewind is undoing changes that the leader does not have.";
        case Operation::quarantine: return "The data directory is being moved aside.";
        case Operation::restart: return "PostgreSQL is being restarted.";
        case Operation::reload: return "PostgreSQL is reloading its configuration.";
        case Operation::archive: return "The last WAL files of the former primary are being archived.";
        case Operation::upgrade: return "The data directory is being upgraded.";
        case Operation::checkpoint: return "PostgreSQL is running a checkpoint.";
    }
    return "A PostgreSQL operation is in progress.";
}

// A rewound standby becomes consistent only with WAL from its source.
constexpr Duration kStartWithoutSource = std::chrono::seconds(15);

constexpr Rule kInFlight[] = {
    {"stop-does-not-end",
     "The primary could not serve clients and was killed, but its processes have not exited because the disk "
     "is hung. The lock is no longer renewed, so that another member can take over.",
     "A primary that cannot serve", false,
     [](const Facts& f) { return held_by_its_disk(f) && f.now >= f.seen.running->since + kUnfitStop; },
     nothing},

    {"reinitialize-interrupts",
     "A user forced a reinitialization, so the clone or the start that is in progress is canceled.",
     "Patroni: reinitialize", false,
     [](const Facts& f) {
         const Operation operation = f.seen.running->operation;
         return f.seen.asked.to_reinitialize && f.seen.asked.by_force && f.seen.store_ok && f.another_leads &&
                (operation == Operation::clone || operation == Operation::start);
     },
     [](const Facts&, Decision& d) { act(d, Interrupt{}); }},

    {"start-has-found-a-leader",
     "This standby was started without a leader, and may be waiting for WAL. The agent stops waiting for it, "
     "so that it can be configured to follow the new leader.",
     "Trying again", false,
     [](const Facts& f) {
         return starts_without_a_leader(f) && f.seen.store_ok && f.rejoin.leader_checkpointed &&
                f.another_leads && f.now >= f.seen.running->since + kStartWithoutSource;
     },
     [](const Facts&, Decision& d) { act(d, Interrupt{}); }},

    {"operation-in-progress",
     "A PostgreSQL operation is in progress. The agent waits for it to finish, and keeps the lock if it "
     "holds it.",
     "Patroni: handle_long_action_in_progress", false, [](const Facts&) { return true; },
     [](const Facts& f, Decision& d) {
         d.text = what_goes_on(f.seen.running->operation);
         keep_lock(f, d);
         if (f.entitled) wake_at(d, f.stop_at);
         if (held_by_its_disk(f)) wake_at(d, f.seen.running->since + kUnfitStop);
     }},
};

constexpr Rule kUnread[] = {
    {"waiting-for-the-store", "The agent has not read the store since it started. It changes nothing.",
     "When the store is silent", false, [](const Facts& f) { return !f.store_read; }, nothing},
};

constexpr Rule kSilence[] = {
    {"store-silent-while-paused", "The store is unreachable, and the cluster is paused. No action is taken.",
     "Patroni: _handle_dcs_error", false, [](const Facts& f) { return f.paused; }, keep_lock},

    {"store-silent-leader",
     "The store is unreachable, but this member is still entitled to be the leader. It remains the primary "
     "and keeps trying to renew its lease.",
     "When the store is silent", false, [](const Facts& f) { return f.primary && f.entitled; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         wake_at(d, f.stop_at);
     }},

    {"store-silent-former-leader",
     "The store is unreachable, and the former primary is stopped. It starts as a standby without an "
     "upstream server, so that clients can read.",
     "Patroni: _handle_dcs_error", false,
     [](const Facts& f) {
         return f.down && f.data_valid && f.seen.pg.control && f.memory.was_primary && !f.backed_off &&
                !f.memory.bootstrapping && !f.wal.incomplete;
     },
     [](const Facts&, Decision& d) { act(d, StartStandby{}); }},

    {"store-silent-crashed-standby",
     "The store is unreachable, and this standby has crashed. It is restarted with its previous upstream "
     "server.",
     "When the store is silent", false,
     [](const Facts& f) {
         const bool follows =
             f.memory.rewind == Memory::Rewind::not_needed || f.memory.rewind == Memory::Rewind::done;
         return f.down && f.data_valid && f.seen.pg.crashed && f.seen.pg.standby_configured &&
                f.another_leads && follows && !f.backed_off;
     },
     [](const Facts&, Decision& d) { act(d, StartStandby{former_upstream()}); }},

    {"store-silent", "The store is unreachable, so no decision can be made. No action is taken.",
     "When the store is silent", false, [](const Facts&) { return true; }, keep_lock},
};

constexpr Rule kTransition[] = {
    {"point-a-starting-standby-to-the-leader",
     "This standby timed out while starting, and may be waiting for missing WAL. It is configured to follow "
     "the leader.",
     "A disk that has lost WAL", false,
     [](const Facts& f) {
         // The start may have been an earlier agent's.
         const bool timed_out = f.memory.failed_starts > 0 ||
                                f.now >= f.memory.starting_since.value_or(f.now) + kStartWithoutSource;
         return f.starting && f.seen.pg.standby_configured && timed_out && !f.paused &&
                f.rejoin.leader_checkpointed && !f.rejoin.upstream.empty() &&
                f.memory.pointed_for != f.view.leader->modified;
     },
     [](const Facts& f, Decision& d) {
         d.memory.pointed_for = f.view.leader->modified;
         act(d, Follow{f.rejoin.upstream});
     }},

    {"starting", "PostgreSQL is starting. The agent waits, and keeps the lock if it holds it.",
     "Patroni: handle_starting_instance", false, [](const Facts& f) { return f.starting; },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         if (f.start_deadline && !f.start_expired) wake_at(d, *f.start_deadline);
     }},

    {"stopping", "PostgreSQL is stopping. The lock is kept until writes are no longer possible.",
     "Patroni: demote", false, [](const Facts&) { return true; }, keep_lock},
};

}  // namespace

constinit const std::span<const Rule> kInFlightRules = kInFlight;
constinit const std::span<const Rule> kUnreadRules = kUnread;
constinit const std::span<const Rule> kSilenceRules = kSilence;
constinit const std::span<const Rule> kTransitionRules = kTransition;

}  // namespace pgherd::ha
