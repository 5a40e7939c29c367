// What the agent does without a decision: it puts the configuration in force, keeps the replication slots,
// and runs the callback for a new role.
#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "agent/brain/agent.h"
#include "agent/syncrep/syncrep.h"
#include "cluster/patroni/agent_config.h"
#include "cluster/spec/cluster_document.h"
#include "cluster/spec/platform_settings.h"
#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::agent {

using namespace std::chrono_literals;

namespace {

// How long a primary that stops in order waits for poolers: as long as their transactions get, and a second
// to hear of it and to answer. Nothing, unless stewards look after poolers.
Duration pooler_patience(const Care& care) {
    return care.pooler.enabled ? care.pooler.drain + 1s : Duration::zero();
}

}  // namespace

void Agent::apply_config() {
    auto view = mirror_.view();
    if (!view || !view->config_revision || view->config_revision == config_revision_) return;
    config_revision_ = view->config_revision;
    if (!view->config) {
        if (std::exchange(applied_config_, view->config_error) != view->config_error)
            ports_.log.error(
                "config-refused",
                "invalid configuration in the store, keeping the previous one: " + view->config_error);
        return;
    }
    std::string text = to_text(Json(view->config->document));
    if (text == applied_config_) return;
    applied_config_ = std::move(text);
    state_.seen.config = *view->config;
    const Care care = read_care(view->config->document).value_or(Care{});
    state_.seen.pooler_patience = pooler_patience(care);
    state_.gateways.configure(care);
    sites_.configure(view->config->document);
    state_.seen.replaces_silent_leaders = care.failover == FailoverPolicy::quorum;
    lease_.configure(view->config->ttl, view->config->loop_wait, view->config->pause);
    complete_config();
    configure_postgres();
    reload_.ask();
    ports_.log.info("config-applied",
                    fmt::format("applied configuration revision {}", view->config_revision->value()));
}

// What only the dynamic configuration says of this member's PostgreSQL counts as if its own file said it.
void Agent::complete_config() {
    auto completed = complete_postgres(state_.config, own_postgres_, state_.seen.config);
    if (!completed)
        ports_.log.error("config-refused", "ignoring the postgresql section of the dynamic configuration: " +
                                               completed.error().message);
    state_.config.postgres = completed ? std::move(*completed) : own_postgres_;
    yield_to_users_certificate(state_.config, state_.seen.config);
}

void Agent::configure_postgres(bool before_standby_starts) {
    InstanceConfig wanted{state_.seen.config, instance_.sync_names().value_or(""), state_.config.postgres};
    auto view = mirror_.view();
    // The record `sync` says which standbys have every acknowledged commit. A primary that starts, or that an
    // earlier agent has configured, must wait for them from its first commit on.
    bool own = instance_.state().running() && instance_.sync_names().has_value();
    if (view && !view->sync.empty() && !own) {
        const MemberName& self = state_.config.name;
        const DynamicConfig& config = state_.seen.config;
        SyncRecord record = view->sync;
        // A standby starts with what it will need if it is promoted, which then takes less time.
        if (before_standby_starts) record = syncrep::taken_over(std::move(record), self, config);
        wanted.synchronous_standby_names =
            syncrep::setting_for(syncrep::names_for(record, self, config), naming());
        instance_.will_start_with(wanted.synchronous_standby_names);
    }
    ports_.postgres.configure(wanted);
}

void Agent::maintain() {
    const auto& pg = instance_.state();
    if (pg.unregistered && mirror_.view() && mirror_.view()->initialize &&
        mirror_.view()->initialize == pg.system_id)
        ports_.postgres.registered();
    notice_standbys();
    look_for_a_successor();
    slots_.keep(questions_.failsafe_positions());
}

// Another member may have taken the lock. The lease can still be renewed then, and a stalled watch shows
// nothing. So a primary reads the store while its commits wait, and checks the lock with each renewal while
// it writes.
void Agent::look_for_a_successor() {
    const Instant now = ports_.clock.now();
    if (!mirror_.ok()) return;
    if (state_.commits.waiting() && now - mirror_.read_at() >= 1s) return mirror_.reload();
    const auto& pg = instance_.state();
    if (!pg.primary() || !lease_.holds() || lock_checked_at_ >= lease_.last_renewal()) return;
    if (std::exchange(lock_checked_with_, pg.position) == pg.position) return;
    lock_checked_at_ = now;
    mirror_.check("leader");
}

// A standby says in its record that it has begun to stream, before this PostgreSQL would be looked at again.
// With a new look it can join the synchronous set at once, and the status finds the two in agreement.
void Agent::notice_standbys() {
    std::set<MemberName> streaming;
    if (const auto view = mirror_.view())
        for (const auto& [name, member] : view->members)
            if (member.streams()) streaming.insert(name);
    const bool more = !std::ranges::includes(streaming_, streaming);
    streaming_ = std::move(streaming);
    if (more && (instance_.state().primary() || led())) instance_.observe();
}

void Agent::call_back() {
    const PostgresState& pg = state_.seen.pg;
    const Role role = state_.published.role;
    const auto ran = [&](ha::Operation operation) {
        return state_.seen.finished && state_.seen.finished->operation == operation;
    };
    const auto& running = state_.seen.running;
    const bool comes_up = running && (running->operation == ha::Operation::bootstrap ||
                                      running->operation == ha::Operation::start ||
                                      running->operation == ha::Operation::restart);
    // What becomes of the data after the stop does not matter.
    const bool stays_down =
        !running || running->operation == ha::Operation::clone || running->operation == ha::Operation::rewind;
    const bool may_serve = role != Role::primary || state_.serves_as_leader() || state_.paused();
    const ServerLook look{.serves = (pg.primary() || pg.standby()) && may_serve && !comes_up,
                          .down = pg.postmaster == Postmaster::stopped && stays_down,
                          .role = role,
                          .leads = state_.leads() || state_.paused(),
                          .started = pg.postmaster_start_time,
                          .was_stopped = ran(ha::Operation::stop) || ran(ha::Operation::quarantine),
                          .hands_over = memory_.handing_over_to.has_value(),
                          .was_restarted = ran(ha::Operation::restart)};
    if (const auto call = callbacks_.due(look)) ports_.postgres.callback(call->event, call->role);
}

Duration Agent::question_limit() const {
    return std::clamp<Duration>(state_.seen.config.ttl / 5, 200ms, 2s);
}

}  // namespace pgherd::agent
