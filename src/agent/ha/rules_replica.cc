// Another member leads. This one needs a data directory that shares the leader's history, and follows it.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

using RewindState = Memory::Rewind;

// Whether diverged data can be mended: by pg_rewind, or by a clone if that is allowed and there is a source.
bool remedy(const Facts& f) {
    return f.seen.self.can_rewind || (f.seen.self.remove_data_on_divergence && f.rejoin.source_ready);
}

bool kept_diverged(const Facts& f) {
    return f.memory.rewind == RewindState::needed && !f.seen.self.can_rewind &&
           !f.seen.self.remove_data_on_divergence;
}

void hold_diverged(const Facts& f, Decision& d) {
    hold(d,
         fmt::format("The data has WAL that {} does not have, pg_rewind cannot be used (it requires "
                     "use_pg_rewind, and checksums or wal_log_hints)",
                     f.leader.text()),
         "remove_data_directory_on_diverged_timelines");
}

std::string rewind_error(const Facts& f) {
    const auto& finished = f.seen.finished;
    bool known = finished && finished->operation == Operation::rewind && !finished->ok;
    return known ? "pg_rewind failed (" + finished->error + ")" : "pg_rewind failed";
}

bool quarantine_failed(const Facts& f) {
    const auto& finished = f.seen.finished;
    return finished && finished->operation == Operation::quarantine && !finished->ok;
}

// Each question is two logins at the leader. Clients wait for its promotion, so it comes after that, which
// the leader's record shows.
void ask_upstream(const Facts& f, Decision& d) {
    if (f.rejoin.ask_due)
        act(d, AskUpstream{f.leader});
    else if (f.rejoin.leader_promotes)
        wake_at(d, f.memory.leader_since + kAskAgain);
    else if (f.seen.upstream)
        wake_at(d, f.seen.upstream->at + kAskUpstreamAgain);
}

constexpr Rule kRejoin[] = {
    {"quarantine-back-off",
     "Moving the data directory aside has just failed. The agent waits before retrying.", "Trying again",
     false, [](const Facts& f) { return f.backed_off && quarantine_failed(f); },
     [](const Facts& f, Decision& d) { wake_at(d, *f.memory.retry_after); }},

    {"rejoin-waits-for-room",
     "The data has diverged from the leader's, and this member's disk is almost full. Rewinding or "
     "re-cloning requires space, so the data is kept until an administrator frees some.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         const bool to_mend =
             f.memory.rewind == RewindState::needed || f.memory.rewind == RewindState::failed;
         return to_mend && f.memory.disk_full;
     },
     [](const Facts&, Decision& d) { d.needs_operator = true; }},

    {"rewind-failed",
     "pg_rewind failed. The data directory is moved aside, so that it can be re-cloned from the leader.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return f.memory.rewind == RewindState::failed && f.seen.self.remove_data_on_rewind_failure;
     },
     [](const Facts&, Decision& d) { act(d, Quarantine{}); }},

    {"rewind-failed-hold",
     "pg_rewind failed, and the configuration requires keeping the data directory. An administrator must "
     "reinitialize this member.",
     "Coming back as a standby", false, [](const Facts& f) { return f.memory.rewind == RewindState::failed; },
     [](const Facts& f, Decision& d) {
         hold(d, rewind_error(f), "remove_data_directory_on_rewind_failure");
     }},

    {"diverged-keep",
     "The data has diverged from the leader's, pg_rewind cannot be used, and the configuration requires "
     "keeping the data directory. An administrator must reinitialize this member.",
     "Coming back as a standby", false, kept_diverged, hold_diverged},

    {"diverged-hold",
     "The data has diverged from the leader's, pg_rewind cannot be used, and no member is available to clone "
     "from yet. The data is kept, and the agent waits.",
     "Coming back as a standby", false,
     [](const Facts& f) { return f.memory.rewind == RewindState::needed && !remedy(f); }, nothing},

    {"diverged-without-rewind",
     "The data has diverged from the leader's, and pg_rewind cannot be used. The data directory is moved "
     "aside, so that it can be re-cloned from the leader.",
     "Coming back as a standby", false,
     [](const Facts& f) { return f.memory.rewind == RewindState::needed && !f.seen.self.can_rewind; },
     [](const Facts&, Decision& d) { act(d, Quarantine{}); }},

    {"rewind-waits-for-the-leaders-checkpoint",
     "A rewind is needed, but the new leader has not finished its first checkpoint. The agent waits for it.",
     "Coming back as a standby", true,
     [](const Facts& f) { return f.memory.rewind == RewindState::needed && !f.rejoin.leader_checkpointed; },
     nothing, "diverged-standby"},

    {"rewind-back-off",
     "The rewind has just failed to start. The agent waits before retrying, and gives up after several "
     "attempts.",
     "Trying again", false,
     [](const Facts& f) {
         return f.memory.rewind == RewindState::needed && f.memory.failed_rewinds > 0 && f.backed_off;
     },
     [](const Facts& f, Decision& d) { wake_at(d, *f.memory.retry_after); }},

    {"rewind", "The data has diverged from the leader's. pg_rewind undoes the difference.",
     "Coming back as a standby", false, [](const Facts& f) { return f.memory.rewind == RewindState::needed; },
     [](const Facts& f, Decision& d) {
         say(d, "Running pg_rewind to undo changes that {} does not have.", f.leader.text());
         act(d, Rewind{f.leader});
     }},

    {"start-because-the-leader-cannot",
     "This member was the primary and has shut down cleanly. The new leader cannot start its PostgreSQL, so "
     "this one starts as a standby and can take over.",
     "Who may take the lock", false,
     [](const Facts& f) {
         return f.memory.rewind == RewindState::check && f.former_primary && f.clean &&
                f.rejoin.leader_cannot_start && !f.backed_off;
     },
     [](const Facts& f, Decision& d) { act(d, StartStandby{f.rejoin.upstream}); }},

    {"ask-for-the-leaders-history",
     "This server was a primary, or fails to start as a standby, and may have WAL that the leader does not "
     "have. Before it starts, the leader is asked where the timelines diverged.",
     "Coming back as a standby", true,
     [](const Facts& f) {
         bool does_not_start = f.memory.failed_starts > 0 && f.rejoin.ask_due;
         return f.memory.rewind == RewindState::check && (f.former_primary || does_not_start);
     },
     ask_upstream, "ask-before-following,ask-whether-it-could-stream"},

    {"rejoin-back-off", "The last start has just failed. The agent waits before retrying.", "Trying again",
     false, [](const Facts& f) { return f.backed_off; },
     [](const Facts& f, Decision& d) { wake_at(d, *f.memory.retry_after); }},

    {"start-as-a-standby", "Another member is the leader. PostgreSQL starts as its standby.",
     "Coming back as a standby", false, [](const Facts&) { return true; },
     [](const Facts& f, Decision& d) {
         say(d, "Starting PostgreSQL as a standby of {}.", f.leader.text());
         act(d, StartStandby{f.rejoin.upstream});
     }},
};

constexpr Rule kReplica[] = {
    {"leave-the-former-leader",
     "The lock was taken from a leader whose lease may still be valid. This standby is in the synchronous "
     "set and stops receiving WAL from that leader, which then cannot acknowledge commits.",
     "Before the lease ends", false,
     [](const Facts& f) {
         const bool was_free = f.view.leader->created == f.view.leader->modified;
         const bool not_taken_over = f.synchronous && f.view.sync.leader != f.leader && !was_free;
         return f.standby && f.seen.replaces_silent_leaders && not_taken_over &&
                f.view.sync.contains(f.self()) && f.memory.left < f.view.leader->modified && !f.backed_off;
     },
     [](const Facts&, Decision& d) { act(d, Follow{}); }},

    {"diverged-standby", "This standby has WAL that the leader does not have. It is stopped for a rewind.",
     "Coming back as a standby", true,
     [](const Facts& f) {
         return f.standby && f.memory.rewind == RewindState::needed && remedy(f) && !f.paused;
     },
     [](const Facts&, Decision& d) { act(d, Stop{StopKind::standby}); }},

    {"diverged-standby-keep",
     "This standby has WAL that the leader does not have, pg_rewind cannot be used, and the configuration "
     "requires keeping its data. It keeps serving reads until an administrator reinitializes it.",
     "Coming back as a standby", false, [](const Facts& f) { return f.standby && kept_diverged(f); },
     hold_diverged},

    {"ask-before-following",
     "There is a new leader. Before this standby follows it, the leader is asked where the timelines "
     "diverged.",
     "Coming back as a standby", true,
     [](const Facts& f) { return f.standby && f.memory.rewind == RewindState::check; }, ask_upstream,
     "ask-whether-it-could-stream"},

    {"follow-the-leader",
     "This standby is not streaming from the leader yet. It is configured to follow the leader.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return f.standby && !f.rejoin.follows && !f.backed_off && f.memory.rewind != RewindState::needed;
     },
     [](const Facts& f, Decision& d) {
         say(d, "Configuring this standby to follow the new leader {}.", f.leader.text());
         act(d, Follow{f.rejoin.upstream});
     }},

    {"restart-for-the-leaders-timeline",
     "This standby is not streaming, and PostgreSQL may be waiting for a timeline that is not in the "
     "leader's history. It is stopped, because it selects the leader's timeline only at startup.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         return f.rejoin.may_wait_in_vain && f.rejoin.follows && !f.rejoin.upstream.empty() && !f.paused &&
                f.now - f.seen.upstream->at >= kCompareAgain &&
                f.memory.restarted_for != f.view.leader->modified;
     },
     [](const Facts& f, Decision& d) {
         d.memory.restarted_for = f.view.leader->modified;
         act(d, Stop{StopKind::standby});
     }},

    {"ask-why-nothing-streams",
     "This standby is configured to follow the leader, but is not streaming. The timeline histories are "
     "compared again.",
     "Coming back as a standby", false,
     [](const Facts& f) {
         bool pointed = f.standby && f.rejoin.follows && !f.rejoin.upstream.empty();
         const bool settled =
             f.memory.rewind == RewindState::not_needed || f.memory.rewind == RewindState::done;
         const bool due = f.rejoin.upstream_known ? f.now - f.seen.upstream->at >= kCompareAgain
                                                  : f.rejoin.ask_due && f.rejoin.leader_has_moved;
         return pointed && settled && due && !f.seen.pg.streaming();
     },
     [](const Facts& f, Decision& d) {
         d.memory.rewind = RewindState::check;
         act(d, AskUpstream{f.leader});
     }},

    {"following", "This standby is following its leader. No action is needed.", "Coming back as a standby",
     false, [](const Facts&) { return true; },
     [](const Facts& f, Decision& d) {
         say(d, "This standby is following the leader {}.", f.leader.text());
     }},
};

}  // namespace

constinit const std::span<const Rule> kRejoinRules = kRejoin;
constinit const std::span<const Rule> kReplicaRules = kReplica;

}  // namespace pgherd::ha
