#include "agent/ha/facts.h"

#include <algorithm>

#include "agent/ha/decision.h"

namespace pgherd::ha {

using namespace std::chrono_literals;

namespace {

const ClusterView kNothing;

bool operation_makes_a_primary(const RunningOperation& running) {
    switch (running.operation) {
        case Operation::promote: return true;
        case Operation::start:
        case Operation::restart: return running.as_primary;
        default: return false;
    }
}

void derive_lock(Facts& f) {
    const Observation& seen = f.seen;
    f.store_read = seen.cluster != nullptr;
    f.unlocked = f.store_read && f.view.unlocked();
    f.lock_recorded = f.view.led_by(f.self());
    f.another_leads = f.store_read && !f.unlocked && !f.lock_recorded;
    if (!f.unlocked && f.store_read) f.leader = f.view.leader->name;
    f.lock_held = f.lock_recorded && !seen.lock_lost && f.now < seen.lock_valid_until;
    f.failsafe_holds = seen.config.failsafe_mode && !f.another_leads && f.now < failsafe_until(seen);
    f.entitled = f.lock_held || f.failsafe_holds;
    if (f.lock_held) f.entitled_until = seen.lock_valid_until;
    if (f.failsafe_holds) f.entitled_until = std::max(f.entitled_until, failsafe_until(seen));
    if (seen.doubt && !f.another_leads && f.now < seen.doubt->right_until) {
        f.entitled = true;
        f.entitled_until = std::max(f.entitled_until, seen.doubt->right_until);
    }
    f.stop_at = f.entitled_until - std::min<Duration>(2s, seen.config.ttl / 4);
    f.failsafe_leader_lives =
        seen.failsafe_leader && *seen.failsafe_leader != f.self() && f.now < seen.failsafe_leader_until;
    f.failsafe_unsure = seen.config.failsafe_mode && f.now < seen.failsafe_unsure_until;
}

void derive_settings(Facts& f) {
    f.paused = f.seen.config.pause;
    f.standby_cluster = f.seen.config.standby_cluster.has_value();
    // The record counts, not the setting. Its promise holds until a leader has changed it.
    f.synchronous = !f.standby_cluster && !f.view.sync.empty();
}

void derive_postgres(Facts& f) {
    const PostgresState& pg = f.seen.pg;
    const auto& running = f.seen.running;
    f.busy = running.has_value();
    f.stopping = pg.postmaster == Postmaster::stopping || (running && running->operation == Operation::stop);
    f.starting = pg.postmaster == Postmaster::starting;
    f.down = pg.postmaster == Postmaster::stopped;
    // A server that does not answer keeps its last known role, or has the one that it has just been given.
    const auto& finished = f.seen.finished;
    const bool promoted = finished && finished->operation == Operation::promote && finished->ok &&
                          finished->at != f.memory.finished_seen;
    f.primary = pg.primary() || (pg.running() && !pg.in_recovery && (f.memory.was_primary || promoted));
    f.standby = pg.standby();
    f.in_office = f.standby_cluster ? f.standby : f.primary;
    bool bootstraps = running && running->operation == Operation::bootstrap;
    f.makes_a_primary = running && operation_makes_a_primary(*running);
    bool starts_standby = running && running->operation == Operation::start && !running->as_primary;
    bool starts_primary = f.starting && !pg.standby_configured && !starts_standby;
    // A new agent does not know the last role, but it sees whether PostgreSQL was configured as a standby.
    bool started_as_primary =
        pg.running() && !pg.in_recovery && pg.data == DataDirectory::valid && !pg.standby_configured;
    f.may_write = !bootstraps && (f.primary || f.makes_a_primary || starts_primary || started_as_primary);
    // A running server has a data directory, even if the agent cannot read it now.
    f.data_valid = pg.data == DataDirectory::valid || (pg.data == DataDirectory::unreadable && !f.down);
    f.position = {pg.timeline, pg.reads_own_wal ? Lsn() : pg.position};
    f.clean = pg.control && pg.control->state == ControlState::shut_down;
    if (pg.control)
        f.former_primary = pg.control->state != ControlState::shut_down_in_recovery &&
                           pg.control->state != ControlState::in_archive_recovery;
    if (pg.system_id && pg.system_id->value() != 0)
        f.system_id = pg.system_id;
    else if (pg.control && pg.control->system_id.value() != 0)
        f.system_id = pg.control->system_id;
    f.wrong_system = f.data_valid && f.system_id && f.view.initialize && *f.view.initialize != *f.system_id;
    f.registered = f.system_id && f.view.initialize && *f.view.initialize == *f.system_id;
}

void derive_recovery(Facts& f) {
    const auto& finished = f.seen.finished;
    f.backed_off = f.memory.retry_after && f.now < *f.memory.retry_after;
    f.start_failed = f.down && f.memory.failed_starts > 0 && finished && !finished->ok;
    f.restarts_in_failsafe = f.down && f.seen.pg.crashed && f.memory.led && f.lock_recorded && !f.lock_held &&
                             f.failsafe_holds && !f.seen.store_ok && !f.start_failed && f.now < f.stop_at;
    if (f.memory.recovering_since) {
        f.start_deadline = *f.memory.recovering_since + f.seen.config.primary_start_timeout;
        f.start_expired = f.now >= *f.start_deadline;
    }
}

// A store that has lost its records has lost those of the voters too. Each gets one ttl to write it again,
// and remains in the synchronous set if it streams meanwhile.
std::optional<std::map<MemberName, Member>> with_lost_voters(const Facts& f) {
    if (!f.memory.doubted_at || f.now >= *f.memory.doubted_at + f.seen.config.ttl) return std::nullopt;
    auto members = f.view.members;
    for (const MemberName& name : f.view.sync.standbys)
        if (const auto [voter, was_missing] = members.try_emplace(name); was_missing) {
            voter->second.name = name;
            voter->second.state = MemberState::running;
        }
    return members;
}

}  // namespace

void derive_synchronous(Facts& f) {
    if (!f.lock_held || f.standby_cluster || f.seen.doubt) return;
    const auto completed = with_lost_voters(f);
    auto configured = f.seen.config.parameters.find("synchronous_standby_names");
    syncrep::Input input{.self = f.self(),
                         .config = &f.seen.config,
                         .record = &f.view.sync,
                         .record_uncertain = f.seen.sync_uncertain,
                         .members = completed ? &*completed : &f.view.members,
                         .pg = &f.seen.pg,
                         .noted_lsn = f.seen.sync_noted_lsn,
                         .user_names = configured == f.seen.config.parameters.end() ? "" : configured->second,
                         .naming = {f.seen.self.qualifier, &f.view.members},
                         .reaches = f.seen.reaches};
    if (f.standby) f.before_promotion = syncrep::before_promotion(input);
    // A primary that may lack commits must not remove the standbys that have them from the set.
    if (!f.seen.pg.primary() || !f.memory.wal.trusted()) return;
    f.synchronous_step = syncrep::next_step(input);
    f.impersonated = syncrep::impersonated(input);
}

PeerAnswer answer_of(const Facts& f, const MemberName& name) {
    const auto found = f.seen.peers.answers.find(name);
    return found == f.seen.peers.answers.end() ? PeerAnswer{} : found->second;
}

bool is_forced_here(const Facts& f) {
    const FailoverRequest* wanted = f.request.wanted;
    return wanted && wanted->candidate == f.self() && wanted->leader.empty();
}

// Every leader changes one of these records before anything else.
void derive_old_news(Facts& f) {
    const Revision known = f.seen.lock_decided_at;
    const SyncRecord& sync = f.view.sync;
    // A cleared record names no writer. If it is newer than the lock, this member cleared it.
    const bool is_own =
        sync.empty() ? f.lock_recorded && sync.modified > f.view.leader->created : sync.leader == f.self();
    bool set_changed = sync.modified > known && !is_own;
    bool claimed = f.view.claim.modified > known && f.view.claim.member != f.self();
    f.won_on_old_news = f.lock_recorded && ((known != Revision() && (set_changed || claimed)) ||
                                            (!f.race.synchronous_set_allows && !is_forced_here(f)));
}

// A claim is good for one promotion only: a promotion that failed half-way may have used its number.
void derive_timeline(Facts& f) {
    const TimelineClaim& claim = f.view.claim;
    f.timeline_claimed = f.lock_recorded && claim.member == f.self() && !claim.for_restore &&
                         claim.modified > f.view.leader->modified && claim.modified != f.memory.claim_used &&
                         claim.modified != f.memory.wal.claim_before_start &&
                         claim.timeline > std::max({f.position.timeline, f.seen.pg.newest_timeline,
                                                    other_sites_timeline(f.seen)}) &&
                         (f.wal.vouched || claim.unverified.contains(f.wal.unverified_from));
    f.unused_timeline = unused_timeline(f.seen);
}

// A restore counts from the moment at which the leader has written it into the store. Until then a failover
// goes on with the data from before it, and afterwards only with the restored data.
void derive_restore(Facts& f) {
    const TimelineClaim& claim = f.view.claim;
    const Timeline mine = f.position.timeline;
    f.before_restore = mine.known() && mine < claim.restored;
    f.restored = f.before_restore ? Timeline{} : claim.restored;
    if (claim.for_restore && claim.member == f.self() && mine == claim.timeline) f.restored = claim.timeline;
}

Timeline unused_timeline(const Observation& seen) {
    Timeline newest = std::max({seen.pg.timeline, seen.pg.newest_timeline, other_sites_timeline(seen)});
    if (seen.cluster) {
        newest = std::max(newest, seen.cluster->claim.timeline);
        // Members of Patroni claim no numbers, but they publish those that they use.
        if (!seen.cluster->history.empty())
            newest = std::max(newest, Timeline{seen.cluster->history.back().timeline.value + 1});
        for (const auto& [name, member] : seen.cluster->members)
            if (member.timeline) newest = std::max(newest, *member.timeline);
    }
    for (const auto& [name, answer] : seen.peers.answers) newest = std::max(newest, answer.position.timeline);
    return Timeline{newest.value + 1};
}

std::string_view to_string(Operation operation) {
    switch (operation) {
        case Operation::bootstrap: return "bootstrap";
        case Operation::clone: return "clone";
        case Operation::start: return "start";
        case Operation::stop: return "stop";
        case Operation::promote: return "promote";
        case Operation::follow: return "follow";
        case Operation::rewind: return "rewind";
        case Operation::quarantine: return "quarantine";
        case Operation::restart: return "restart";
        case Operation::reload: return "reload";
        case Operation::archive: return "archive";
        case Operation::upgrade: return "upgrade";
        case Operation::checkpoint: return "checkpoint";
    }
    return "operation";
}

Facts derive(const Observation& seen, const Memory& memory, std::string_view without) {
    Facts f{.seen = seen,
            .view = seen.cluster ? *seen.cluster : kNothing,
            .memory = memory,
            .without = without,
            .now = seen.now};
    derive_settings(f);
    derive_lock(f);
    derive_postgres(f);
    derive_restore(f);
    derive_silence(f);
    note_upgrade(f);
    derive_memory(f);
    derive_site(f);
    derive_clients(f);
    derive_upgrade(f);
    derive_recovery(f);
    derive_race(f);
    derive_takeover(f);
    derive_request(f);
    derive_fetch(f);
    derive_doubt(f);
    derive_rejoin(f);
    derive_copy(f);
    derive_wal(f);
    derive_stuck(f);
    derive_synchronous(f);
    derive_old_news(f);
    derive_timeline(f);
    derive_ending(f);
    derive_succession(f);
    return f;
}

}  // namespace pgherd::ha
