#include "agent/brain/publisher.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/brain/gate.h"
#include "agent/brain/own_health.h"
#include "agent/health/discarded_wal.h"
#include "agent/syncrep/syncrep.h"
#include "cluster/model/apply_delay.h"
#include "cluster/model/damaged.h"
#include "cluster/patroni/records.h"

namespace pgherd::agent {

using namespace std::chrono_literals;

namespace {

constexpr std::string_view kFailsafe = "failsafe";

// Lists show the lag in megabytes.
constexpr std::uint64_t kFar = 256 << 10;

bool are_close(std::optional<Lsn> one, std::optional<Lsn> other, std::uint64_t limit = kFar) {
    if (!one || !other) return one == other;
    return bytes_between(std::min(*one, *other), std::max(*one, *other)) < limit;
}

bool has_hardly_moved(Member stored, const Member& now) {
    for (const auto position : {&Member::xlog_location, &Member::receive_lsn, &Member::replay_lsn})
        if (are_close(stored.*position, now.*position)) stored.*position = now.*position;
    return write_member(stored) == write_member(now);
}

// Candidates measure their lag by `optime`. A subscriber gets again what it has confirmed since the position
// of its slot was written, so each move of that counts.
bool has_hardly_moved(StatusRecord stored, const StatusRecord& now, const AgentState& state) {
    const std::int64_t lag = state.seen.config.maximum_lag_on_failover;
    if (are_close(stored.optime, now.optime, lag < 0 ? kFar : std::min(kFar, std::uint64_t(lag) / 4)))
        stored.optime = now.optime;
    if (stored.acknowledged && now.acknowledged &&
        are_close(stored.acknowledged->position.lsn, now.acknowledged->position.lsn))
        stored.acknowledged->position.lsn = now.acknowledged->position.lsn;
    for (auto& [name, position] : stored.slots) {
        const bool logical = state.seen.config.is_logical_slot(name);
        const auto found = now.slots.find(name);
        if (!logical && found != now.slots.end() && are_close(position, found->second))
            position = found->second;
    }
    return write_status(stored) == write_status(now);
}

// It never goes back, so a primary that has lost WAL cannot erase the evidence.
std::optional<Acknowledged> acknowledged_so_far(const ClusterView& view, const PostgresState& pg) {
    if (view.sync.empty() || !pg.system_id) return std::nullopt;
    auto position = syncrep::acknowledged_position(pg);
    if (const auto& before = view.status.acknowledged; before && before->system_id == pg.system_id)
        position = std::max(position, std::optional(before->position));
    return position.transform([&](WalPosition at) { return Acknowledged{*pg.system_id, at}; });
}

// Elections go by these positions, so the first ones are not delayed.
bool lacks_positions(const ClusterView& view, const PostgresState& pg) {
    if (!view.status.optime) return true;
    const auto now = acknowledged_so_far(view, pg);
    const auto& stored = view.status.acknowledged;
    return now && (!stored || stored->system_id != now->system_id ||
                   stored->position.timeline != now->position.timeline);
}

MemberState member_state(const ha::Observation& seen) {
    if (seen.running) switch (seen.running->operation) {
            case ha::Operation::bootstrap: return MemberState::initdb;
            case ha::Operation::clone: return MemberState::creating_replica;
            case ha::Operation::start: return MemberState::starting;
            case ha::Operation::stop: return MemberState::stopping;
            case ha::Operation::restart: return MemberState::restarting;
            case ha::Operation::rewind:
            case ha::Operation::archive:
            case ha::Operation::upgrade:
            case ha::Operation::quarantine: return MemberState::stopped;
            case ha::Operation::promote:
            case ha::Operation::follow:
            case ha::Operation::reload:
            case ha::Operation::checkpoint: break;
        }
    switch (seen.pg.postmaster) {
        case Postmaster::running: return MemberState::running;
        case Postmaster::starting: return MemberState::starting;
        case Postmaster::stopping: return MemberState::stopping;
        case Postmaster::stopped: break;
    }
    if (seen.finished && seen.finished->operation == ha::Operation::start && !seen.finished->ok)
        return MemberState::start_failed;
    // In a pause an operator stops it, and nobody restarts it.
    return seen.pg.crashed && !seen.config.pause ? MemberState::crashed : MemberState::stopped;
}

Role member_role(const ha::Observation& seen, const ha::Memory& memory, const MemberName& self) {
    bool leads = seen.cluster && seen.cluster->led_by(self);
    if (seen.pg.primary()) return Role::primary;
    // A primary that is being started again, or that does not answer, is still shown as one: others must not
    // conclude that it no longer leads.
    bool returns = seen.running && seen.running->as_primary;
    bool mute = seen.pg.running() && !seen.pg.in_recovery && memory.was_primary;
    if (returns || mute) return Role::primary;
    if (seen.pg.standby()) return leads && seen.config.standby_cluster ? Role::standby_leader : Role::replica;
    if (seen.pg.data != DataDirectory::valid && seen.pg.data != DataDirectory::unreadable)
        return Role::uninitialized;
    if (memory.was_primary) return leads ? Role::primary : Role::demoted;
    return Role::replica;
}

bool is_running(const AgentState& state, ha::Operation operation) {
    return state.seen.running && state.seen.running->operation == operation;
}

// Whether the primary here stops, or does so as soon as poolers and gateways hold their clients: to hand
// over, to restart, for an upgrade, or with its agent.
bool hands_over(const AgentState& state, const ha::Memory& memory, Role role) {
    const auto& view = state.seen.cluster;
    const bool announced = state.published.handing_over;
    // Others may see this record before they see that the lock was released.
    if (!state.leads() && !(announced && view && view->led_by(state.config.name))) return false;
    if (state.upgrade_holds() && (announced || view->upgrade->phase > UpgradePhase::stop)) return true;
    const bool stops = is_running(state, ha::Operation::restart) || is_running(state, ha::Operation::stop);
    return role == Role::primary && (stops || memory.poolers_asked || memory.handing_over_to);
}

// The same for a standby, from its wait for the gateways until it has stopped or restarted.
bool standby_stops(const AgentState& state, const ha::Memory& memory) {
    const bool stops = is_running(state, ha::Operation::restart) || is_running(state, ha::Operation::stop) ||
                       is_running(state, ha::Operation::quarantine);
    return (memory.poolers_asked && state.seen.pg.standby()) || (state.published.stopping && stops);
}

// Whether this member offers TLS. While its server does not answer, what it has said last still counts.
bool offers_tls(const AgentState& state) {
    const bool before = state.published.tls.value_or(true);
    return !state.config.restapi.tls.cert_file.empty() && state.seen.pg.offers_tls.value_or(before);
}

// A member that has no certificates yet cannot verify those of others. So all speak plainly until the last
// one has said that it offers TLS.
bool everybody_offers_tls(const AgentState& state, const Member& self) {
    if (self.tls != true || !state.seen.cluster) return false;
    return std::ranges::all_of(state.seen.cluster->members, [&](const auto& entry) {
        return entry.first == self.name || entry.second.tls == true;
    });
}

}  // namespace

Member describe_member(const AgentState& state, const ha::Memory& memory) {
    const AgentConfig& config = state.config;
    const ha::Observation& seen = state.seen;
    const PostgresState& pg = seen.pg;
    Member member;
    member.name = config.name;
    member.conn_url = fmt::format("postgres://{}/postgres", to_string(config.postgres.connect_address));
    if (config.restapi.accept_http) member.tls = offers_tls(state);
    member.api_url = config.restapi.url(config.restapi.only_tls() || everybody_offers_tls(state, member));
    if (!config.postgres.proxy_address.host.empty())
        member.proxy_url = fmt::format("postgres://{}/postgres", to_string(config.postgres.proxy_address));
    member.state = member_state(seen);
    const bool down = member.state == MemberState::stopped || member.state == MemberState::crashed;
    if (state.decision.needs_operator && down) member.state = MemberState::start_failed;
    member.role = member_role(seen, memory, config.name);
    member.version = kPatroniVersion;
    member.build = state.build;
    member.tags = config.tags;
    // It is about to give up its data or to end, so nobody may count on it. The record is written from `all`.
    if (seen.asked.to_reinitialize || state.standby_leaves() || state.restarts_for_slots)
        member.tags.all["nosync"] = member.tags.nosync = true;
    if (state.standby_leaves()) member.tags.all["nofailover"] = member.tags.nofailover = true;
    if (state.steward.report.duty("integrity").fails()) member.tags.all[kDamagedTag] = true;
    member.pending_restart = !pg.pending_restart.empty();
    member.pending_restart_reason = pg.pending_restart;
    member.scheduled_restart = state.scheduled_restart;
    member.pause = seen.config.pause;
    member.failsafe_votes = seen.config.failsafe_mode;
    member.handing_over = hands_over(state, memory, member.role);
    member.stopping = standby_stops(state, memory);
    const auto& preparation = memory.preparation ? memory.preparation : state.gateways.dry_run();
    member.preparing = preparation && !memory.poolers_asked && state.leads() && !member.handing_over;
    member.dry_run = member.preparing && !memory.preparation;
    if (memory.preparation || member.dry_run) member.successor = preparation->successor;
    member.crashed_lately = memory.crashed_at.has_value();
    member.leaves_former_leaders = member.knows_sites = true;
    member.site_key_step = state.site_key_step;
    member.operations = exclusive_operations(state);
    member.qualifies_names = !config.tags.plain_application_name;
    member.agent_id = state.agent_id;
    for (const auto& [name, reach] : seen.reaches)
        if (reach == Reach::unreachable || reach == Reach::moved) member.unreachable.push_back(name.text());
    member.era = seen.cluster ? seen.cluster->era.number : 0;
    member.upgrade = ha::upgrade_report(seen, memory);
    if (memory.asks_leader) member.asks_leader = ha::question_to_leader(memory);
    if (state.leads())
        for (const auto& [name, other] : seen.cluster->members)
            if (other.asks_leader) member.answered[name] = *other.asks_leader;
    if (pg.running() && pg.in_recovery) {
        member.xlog_location = pg.position;
        if (pg.timeline.known()) member.timeline = pg.timeline;
        if (*pg.in_recovery) {
            member.receive_lsn = pg.received;
            member.replay_lsn = pg.replayed;
            member.replication_state = pg.streaming()           ? kStreaming
                                       : pg.in_archive_recovery ? kInArchiveRecovery
                                                                : "";
        }
    }
    // Others rewind to a new primary only after its first checkpoint. While it is being promoted, it has not
    // made one.
    if (member.role == Role::primary && (memory.checkpoint_due || !pg.primary()))
        member.checkpoint_after_promote = false;
    if (state.waits_out_delay) note_waiting_out_delay(member);
    health::note_discarded_wal(member, pg.discarded_wal);
    health::note_ailment(member, own_ailment(state, member));
    return member;
}

std::vector<HistoryLine> merge_history(const std::vector<HistoryLine>& published,
                                       const std::vector<HistoryLine>& timelines, WallTime now,
                                       const MemberName& leader, int limit) {
    std::vector<HistoryLine> merged;
    for (const HistoryLine& line : timelines) {
        auto known = std::ranges::find_if(published, [&](const HistoryLine& old) {
            return old.timeline == line.timeline && old.lsn == line.lsn;
        });
        merged.push_back(known == published.end() ? line : *known);
    }
    if (!merged.empty() && merged.back().timestamp.empty()) {
        merged.back().timestamp = to_iso(now);
        merged.back().leader = leader;
    }
    if (limit > 0 && merged.size() > std::size_t(limit)) merged.erase(merged.begin(), merged.end() - limit);
    return merged;
}

void Publisher::put(const std::string& key, std::string value, LeaseId lease) {
    const Record* record = mirror_.record(key);
    if (mirror_.writing(key) || (record && record->value == value && record->lease == lease)) return;
    mirror_.write({key, Always{}, std::move(value), lease}, 2s);
}

void Publisher::publish(AgentState& state, const std::map<std::string, Lsn>& slots) {
    if (!mirror_.view() || !mirror_.ok() || lease_.id().value() == 0) return;
    if (state.seen.displaced || state.seen.lock_disputed) return;  // The record may be a running agent's.
    Instant now = clock_.now();
    bool positions_due = now - positions_written_ >= std::min<Duration>(state.seen.config.loop_wait, 10s);
    if (positions_due) positions_written_ = now;
    publish_member(state, positions_due);
    const auto& leader = state.seen.cluster->leader;
    if (leader && leader->name != state.config.name) listed_ = false;
    const bool in_office = state.standby_cluster() ? state.seen.pg.standby() : state.seen.pg.primary();
    if (!state.leads() || !in_office || state.seen.doubt) return;
    // The position of a primary with other WAL would erase the evidence of what it lacks.
    const bool status_due = positions_due || lacks_positions(*mirror_.view(), state.seen.pg);
    if (status_due && state.decision.memory.wal.trusted()) publish_status(state, slots);
    if (!state.seen.pg.primary()) return;
    publish_history(state);
    publish_failsafe(state);
}

void Publisher::publish_member(AgentState& state, bool positions_due) {
    std::string key = "members/" + state.config.name.text();
    Member fixed = state.published;
    fixed.xlog_location = fixed.receive_lsn = fixed.replay_lsn = std::nullopt;
    std::string text = write_member(fixed);
    const Record* record = mirror_.record(key);
    bool moved = !record || record->lease != lease_.id();
    if (mirror_.writing(key) || !(moved || positions_due || text != last_member_)) return;
    const Member& now = state.published;
    const Member* stored = mirror_.view()->member(self_);
    std::string value = write_member(now);
    const bool can_wait = !moved && stored && record->value != value && has_hardly_moved(*stored, now);
    if (can_wait && !member_pace_.admits(now.xlog_location.value_or(Lsn{}), clock_.now())) return;
    last_member_ = std::move(text);
    put(key, std::move(value), lease_.id());
}

void Publisher::publish_status(const AgentState& state, const std::map<std::string, Lsn>& slots) {
    StatusRecord status;
    status.optime = state.seen.pg.position;
    status.slots = slots;
    status.retain_slots = state.retained_slots;
    status.acknowledged = acknowledged_so_far(*mirror_.view(), state.seen.pg);
    const StatusRecord& stored = mirror_.view()->status;
    status.broken_slots = state.seen.pg.broken_slots.value_or(stored.broken_slots);
    std::string value = write_status(status);
    const bool can_wait = write_status(stored) != value && has_hardly_moved(stored, status, state);
    if (!can_wait || status_pace_.admits(state.seen.pg.position, clock_.now()))
        put("status", std::move(value));
}

void Publisher::publish_final_position(const std::optional<ControlData>& control) {
    // After a crash the WAL goes on behind the latest checkpoint, and the position that is in the store
    // counts.
    if (!control || control->state != ControlState::shut_down) return;
    if (!mirror_.view() || mirror_.writing("status")) return;
    StatusRecord status = mirror_.view()->status;
    status.optime = control->checkpoint;
    put("status", write_status(status));
}

void Publisher::publish_history(const AgentState& state) {
    const auto& timelines = state.seen.pg.timeline_history;
    if (timelines.empty() || timelines.back().timeline >= state.seen.pg.timeline) return;
    auto merged = merge_history(state.seen.cluster->history, timelines, state.seen.wall, state.config.name,
                                state.seen.config.max_timelines_history);
    put("history", write_history(merged));
}

void Publisher::publish_failsafe(const AgentState& state) {
    if (!state.seen.config.failsafe_mode) return;
    std::map<MemberName, std::string> members;
    for (const auto& [name, member] : state.seen.cluster->members) members[name] = member.api_url;
    members[state.config.name] = state.published.api_url;
    const Record* record = mirror_.record(std::string(kFailsafe));
    std::string text = write_failsafe(members);
    bool as_written = failsafe_list_certain() && record->value == text;
    if (mirror_.writing(std::string(kFailsafe)) || as_written) return;
    Expectation expect = record ? Expectation(IfRevision{record->modified}) : Expectation(IfAbsent{});
    list_.clear();
    mirror_.write({std::string(kFailsafe), std::move(expect), text, {}}, 2s,
                  [this, text](Result<Revision> result) {
                      if (!result) return;
                      listed_ = true;
                      list_ = text;
                  });
}

void Publisher::leave_failsafe_list() {
    std::string key(kFailsafe);
    const Record* record = mirror_.record(key);
    if (!record || mirror_.writing(key)) return;
    auto members = mirror_.view()->failsafe;
    // A list without members would let anybody lead, also one with an older state who was never in it.
    if (members.erase(self_) == 0 || members.empty()) return;
    listed_ = false;
    mirror_.write({key, IfRevision{record->modified}, write_failsafe(members), {}}, 2s);
}

bool Publisher::failsafe_list_certain() const {
    const Record* record = mirror_.record(std::string(kFailsafe));
    return listed_ && record && record->value == list_;
}

}  // namespace pgherd::agent
