// From nothing to a data directory of this cluster: who initializes, who clones, and what is never touched.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

bool absent(const Facts& f) {
    return f.seen.pg.data == DataDirectory::absent && f.down;
}
bool incomplete(const Facts& f) {
    return f.seen.pg.data == DataDirectory::incomplete && f.down;
}
bool never_touched(const Facts& f) {
    return f.seen.pg.data == DataDirectory::foreign ||
           (f.seen.pg.data == DataDirectory::unreadable && f.down);
}
// A half-rewound directory cannot be started, and the configuration says to keep it.
bool kept_half_rewound(const Facts& f) {
    return incomplete(f) && f.seen.pg.half_rewound && !f.seen.self.remove_data_on_rewind_failure;
}
bool has_been_led(const Facts& f) {
    return !f.view.sync.empty() || f.view.claim.modified != Revision() || !f.view.history.empty();
}
bool not_initialized(const Facts& f) {
    return f.unlocked && !f.view.initialize && f.data_valid && !f.paused;
}

constexpr int kBootstrapAttempts = 3;

constexpr Rule kBootstrap[] = {
    {"bootstrap-failed-for-now",
     "The new cluster could not be initialized. Other members may try now; this one retries after a delay, "
     "for three attempts in total.",
     "The first start", false,
     [](const Facts& f) {
         // The failure of the last attempt is still seen when the next one begins.
         return f.down && !f.standby_cluster && failed_bootstrap(f) && f.backed_off &&
                f.memory.failed_bootstraps < kBootstrapAttempts;
     },
     [](const Facts& f, Decision& d) {
         if (f.seen.initialize_mine) act(d, DropInitialize{});
         wake_at(d, *f.memory.retry_after);
     }},

    {"bootstrap-failed",
     "Initializing the new cluster failed for the third time. Other members may try; this agent exits.",
     "Patroni: post_bootstrap", false,
     [](const Facts& f) {
         return f.down && !f.standby_cluster && failed_bootstrap(f) &&
                f.memory.failed_bootstraps >= kBootstrapAttempts;
     },
     [](const Facts& f, Decision& d) {
         if (f.seen.initialize_mine) act(d, DropInitialize{});
         act(d, Exit{"cannot initialize the cluster: " + f.seen.finished->error});
     }},

    {"another-member-initialized-the-cluster",
     "This member initialized a new cluster, but another cluster was registered first. The data directory is "
     "moved aside.",
     "The first start", false,
     [](const Facts& f) {
         return (f.memory.bootstrapping || f.seen.pg.unregistered) && f.wrong_system && !f.paused &&
                !f.backed_off;
     },
     [](const Facts& f, Decision& d) {
         if (f.down)
             act(d, Quarantine{});
         else
             act(d, Stop{StopKind::immediate});
     }},

    {"new-cluster-takes-the-lock",
     "The primary of the new cluster is running. Its system identifier is recorded, and this member acquires "
     "the lock.",
     "Patroni: post_bootstrap", false,
     [](const Facts& f) { return f.primary && f.unlocked && f.system_id && !f.wrong_system; },
     [](const Facts& f, Decision& d) {
         act(d, RenewLock{});
         if (!f.view.initialize) act(d, WriteInitialize{*f.system_id});
         if (!f.view.config_revision) act(d, WriteConfig{});
         act(d, AcquireLock{});
     }},

    {"standby-cluster-is-cloned",
     "The data of the new standby cluster is in place. Its system identifier is recorded.",
     "Patroni: bootstrap_standby_leader", false,
     [](const Facts& f) {
         return f.standby_cluster && f.data_valid && f.system_id && f.seen.initialize_mine;
     },
     [](const Facts& f, Decision& d) {
         act(d, RenewLock{});
         act(d, WriteInitialize{*f.system_id});
         if (!f.view.config_revision) act(d, WriteConfig{});
     }},

    {"new-cluster-recovers", "The primary of the new cluster is not up yet. The agent waits.",
     "Patroni: post_bootstrap", false,
     [](const Facts& f) { return f.memory.bootstrapping && !f.standby_cluster && !f.down; }, keep_lock},
};

constexpr Rule kData[] = {
    {"data-directory-is-not-ours",
     "The data directory is not empty and is not a PostgreSQL data directory, or PostgreSQL is down and the "
     "directory is unreadable. Nothing is touched, and the lock is released.",
     "Coming back as a standby", true, never_touched,
     [](const Facts& f, Decision& d) {
         say(d, "The data directory {}. No action is taken until that is fixed.",
             f.seen.pg.data == DataDirectory::foreign ? "is not empty and is not a PostgreSQL data directory"
                                                      : "cannot be read");
         d.needs_operator = f.seen.pg.data == DataDirectory::foreign;
         if (f.down)
             release_lock(f, d);
         else if (f.primary && f.lock_recorded && !f.paused)
             act(d, Stop{StopKind::immediate});
     }},

    {"paused-without-data",
     "The cluster is paused, and there is no data directory. The agent waits until the cluster is resumed.",
     "Patroni: _run_cycle", false,
     [](const Facts& f) { return f.paused && (absent(f) || incomplete(f)) && !f.memory.returns_in_pause; },
     release_lock},

    {"lock-without-data", "This member holds the lock but has no data. It releases the lock.",
     "Patroni: _run_cycle", false,
     [](const Facts& f) { return f.lock_recorded && (absent(f) || incomplete(f)); }, release_lock},

    {"half-rewound-hold",
     "A rewind was interrupted, and the configuration requires keeping the data directory. An administrator "
     "must reinitialize this member.",
     "Coming back as a standby", false, kept_half_rewound,
     [](const Facts&, Decision& d) {
         hold(d, "A rewind was interrupted, so PostgreSQL cannot start from the data directory",
              "remove_data_directory_on_rewind_failure");
     }},

    {"data-back-off",
     "The last attempt to populate the data directory has just failed. The agent waits before retrying.",
     "Trying again", false, [](const Facts& f) { return f.backed_off && (absent(f) || incomplete(f)); },
     [](const Facts& f, Decision& d) { wake_at(d, *f.memory.retry_after); }},

    {"clear-an-incomplete-directory",
     "A clone, a rewind or an initialization was interrupted. The partial data is moved aside.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return incomplete(f) &&
                (f.another_leads || f.seen.initialize_mine || (f.unlocked && !f.view.initialize_exists));
     },
     [](const Facts& f, Decision& d) {
         keep_lock(f, d);
         act(d, Quarantine{});
     }},

    {"stop-a-half-made-server",
     "PostgreSQL is running in a directory whose initialization was interrupted. It is stopped, so that the "
     "directory can be cleared.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return f.seen.pg.data == DataDirectory::incomplete && !f.down && !f.memory.bootstrapping &&
                !f.paused;
     },
     [](const Facts&, Decision& d) { act(d, Stop{StopKind::immediate}); }},

    {"clone", "Another member is the leader, and this member has no data. The data is cloned.",
     "Patroni: bootstrap", false,
     [](const Facts& f) { return absent(f) && f.another_leads && f.rejoin.source_ready; },
     [](const Facts& f, Decision& d) {
         say(d, "Cloning the data from {}.", f.rejoin.clone_source.text());
         // A copy of this leader shares its history.
         d.memory.rewind = Memory::Rewind::not_needed;
         act(d, Clone{f.rejoin.clone_source});
     }},

    {"bootstrap", "This member won the race to bootstrap the cluster. It initializes the data directory.",
     "The first start", false,
     [](const Facts& f) { return absent(f) && f.unlocked && f.seen.initialize_mine; },
     [](const Facts& f, Decision& d) {
         d.memory.bootstrapping = true;
         act(d, RenewLock{});
         if (f.standby_cluster)
             act(d, Clone{});
         else
             act(d, Bootstrap{});
     }},

    {"a-cluster-was-here",
     "No cluster is registered, but the store has records that only a leader writes. The agent waits for the "
     "member that has the data.",
     "The first start", true,
     [](const Facts& f) { return absent(f) && f.unlocked && !f.view.initialize_exists && has_been_led(f); },
     nothing},

    {"race-to-initialize", "There is no cluster yet. This member tries to claim the bootstrap.",
     "The first start", false,
     [](const Facts& f) {
         return absent(f) && f.unlocked && !f.view.initialize_exists && f.seen.self.may_bootstrap &&
                f.seen.self.may_lead;
     },
     [](const Facts&, Decision& d) { act(d, TakeInitialize{}); }},

    {"clone-without-a-leader",
     "There is no leader, but a replica creation method is configured that does not need one. That method is "
     "used.",
     "Patroni: bootstrap", false,
     [](const Facts& f) {
         return absent(f) && f.unlocked && f.view.initialize && f.seen.self.bootstrap_without_leader;
     },
     [](const Facts&, Decision& d) { act(d, Clone{}); }},

    {"waiting-for-a-leader",
     "This member has no data, and there is no member to clone from. The agent waits for a leader.",
     "Patroni: bootstrap", false, [](const Facts& f) { return absent(f) || incomplete(f); }, nothing},

    {"system-id-mismatch",
     "The data directory belongs to another cluster. The agent does not join this cluster.",
     "Patroni: _run_cycle", true, [](const Facts& f) { return f.wrong_system; },
     [](const Facts& f, Decision& d) {
         say(d, "The data directory has system identifier {}, but the cluster has {}.", f.system_id->value(),
             f.view.initialize->value());
         if (f.primary && f.lock_recorded && !f.paused) return act(d, Stop{StopKind::immediate});
         if (!f.primary) release_lock(f, d);
         if (!f.paused) act(d, Exit{"cannot join the cluster: " + d.text});
     }},

    {"control-data-unknown",
     "PostgreSQL is stopped, and its control data has not been read yet. The agent waits.",
     "Patroni: _run_cycle", false,
     [](const Facts& f) { return f.down && f.data_valid && !f.seen.pg.control; }, keep_lock},

    {"adopt-the-data-directory",
     "This member has an instance, and the store has no cluster. The instance is registered as the cluster.",
     "Patroni: _run_cycle", false,
     [](const Facts& f) {
         bool free = !f.view.initialize_exists || f.seen.initialize_mine;
         // Other members ask one that the store shows before they lead.
         const bool led_once = f.memory.seen_initialized && f.view.member(f.self());
         bool unmanaged_standby =
             f.standby && !f.seen.pg.unregistered && (f.seen.pg.streaming() || !(led_once || f.forced));
         // Of a cluster with a synchronous set only its members have all commits.
         return not_initialized(f) && free && f.system_id && f.seen.self.may_lead && !unmanaged_standby &&
                f.race.synchronous_set_allows;
     },
     [](const Facts& f, Decision& d) {
         act(d, RenewLock{});
         if (f.seen.initialize_mine)
             act(d, WriteInitialize{*f.system_id});
         else
             act(d, TakeInitialize{});
     }},

    {"not-initialized",
     "This member has an instance, and the store has no cluster. The member that runs the primary must "
     "register the cluster first.",
     "Patroni: _run_cycle", false, not_initialized, nothing},
};

}  // namespace

constinit const std::span<const Rule> kBootstrapRules = kBootstrap;
constinit const std::span<const Rule> kDataRules = kData;

}  // namespace pgherd::ha
