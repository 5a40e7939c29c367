#include "agent/brain/rest_metrics.h"

#include <algorithm>

#include <fmt/format.h>

#include "agent/brain/own_health.h"
#include "agent/brain/rest_bodies.h"
#include "agent/brain/rest_gateway.h"
#include "cluster/model/apply_delay.h"
#include "lib/base/text.h"
#include "lib/metrics/exposition.h"

namespace pgherd::agent {
namespace {

// "4.1.0" -> "040100"
std::string digits_of_version(std::string_view version) {
    std::string digits;
    for (const std::string& part : split(version, '.')) digits += fmt::format("{:0>2}", part);
    return digits;
}

double seconds(WallTime time) {
    return std::chrono::duration<double>(time.time_since_epoch()).count();
}
double seconds(Duration duration) {
    return std::chrono::duration<double>(duration).count();
}
template <class Time>
double seconds(const std::optional<Time>& time) {
    return time ? seconds(*time) : 0.0;
}

void add_server(Exposition& out, const AgentState& state) {
    const PostgresState& pg = state.seen.pg;
    bool up = answers(state);
    bool standby = up && *pg.in_recovery;
    Role role = state.published.role;
    auto position = [](bool known, Lsn lsn) { return known ? lsn.value : 0; };
    out.flag("patroni_postgres_running", up);
    out.family("patroni_postmaster_start_time");
    out.sample(fmt::format("{:.6f}", up ? seconds(pg.postmaster_start_time) : 0.0));
    out.flag("patroni_primary", role == Role::primary);
    out.single("patroni_xlog_location", position(up && !standby, pg.position));
    out.flag("patroni_standby_leader", role == Role::standby_leader);
    out.flag("patroni_replica", role == Role::replica);
    out.flag("patroni_sync_standby", is_sync_standby(state, false));
    out.flag("patroni_quorum_standby", is_sync_standby(state, true));
    out.single("patroni_xlog_received_location", position(standby, pg.received));
    out.single("patroni_xlog_replayed_location", position(standby, pg.replayed));
    out.family("patroni_xlog_replayed_timestamp");
    out.sample(fmt::format("{:.6f}", standby ? seconds(pg.replayed_timestamp) : 0.0));
    out.flag("patroni_xlog_paused", standby && pg.replay_paused);
    out.flag("patroni_postgres_streaming", state.published.streams());
    out.flag("patroni_postgres_in_archive_recovery",
             state.published.replication_state == "in archive recovery");
    out.single("patroni_postgres_server_version", up ? pg.server_version : 0);
}

void add_cluster(Exposition& out, const AgentState& state) {
    const auto& view = state.seen.cluster;
    bool failsafe = state.seen.config.failsafe_mode;
    out.flag("patroni_cluster_unlocked", !view || view->unlocked());
    out.flag("patroni_failsafe_mode_is_active", state.failsafe_active);
    out.flag("patroni_failsafe_mode_enabled", failsafe);
    out.flag("patroni_failsafe_member", failsafe && view && view->failsafe.contains(state.config.name));
    out.single("patroni_postgres_timeline", answers(state) ? state.seen.pg.timeline.value : 0);
    out.single("patroni_dcs_last_seen", epoch_seconds(state.store_last_seen));
    out.flag("patroni_pending_restart", state.published.pending_restart);
    out.flag("patroni_is_paused", state.paused());
    out.family("patroni_postgres_state");
    std::vector<std::string> values;
    for (int i = 0; i <= int(MemberState::crashed); ++i)
        values.push_back(fmt::format("{}={}", i, to_string(MemberState(i))));
    out.comment("Values: " + join(values, ", "));
    out.sample(int(state.published.state));
    const Tags& tags = state.config.tags;
    out.single("patroni_failover_priority", tags.nofailover ? 0 : tags.failover_priority.value_or(1));
}

// The agent and the steward may both have a check of one name.
void add_checks(Exposition& out, const AgentState& state) {
    std::map<std::string, health::Level> levels;
    for (const health::Check& check : own_checks(state))
        levels[check.name] = std::max(levels[check.name], check.level);
    if (!levels.empty()) out.family("pgherd_check_result");
    for (const auto& [name, level] : levels) out.sample(static_cast<int>(level), {{"check", name}});
}

void add_own(Exposition& out, const AgentState& state) {
    if (state.build) {
        out.family("pgherd_build_info");
        out.sample(1, {{"version", state.build->version}, {"commit", state.build->commit}});
    }
    out.flag("pgherd_leader", state.leads());
    out.family("pgherd_lock_remaining_seconds");
    out.sample(
        fmt::format("{:.3f}", state.leads() ? seconds(state.seen.lock_valid_until - state.seen.now) : 0.0));
    out.flag("pgherd_store_reachable", state.seen.store_ok);
    out.flag("pgherd_needs_operator", !own_troubles(state).empty());
    if (state.steward_reported)
        out.single(
            "pgherd_steward_silent_seconds",
            std::max<Duration>(state.seen.now - *state.steward_reported, {}) / std::chrono::seconds(1));
    out.family("pgherd_cluster_problems");
    const auto problems = cluster_problems(state);
    for (const health::Kind kind : health::kKindsInRecords)
        out.sample(std::ranges::count(problems, kind, &health::Problem::kind), {{"kind", to_string(kind)}});
    add_checks(out, state);
    out.single("pgherd_apply_delay_seconds", seconds(apply_delay(state.config.tags)));
    const api::SiteStatus site = state.leads() ? state.site.value_or(api::SiteStatus{}) : api::SiteStatus{};
    out.single("pgherd_site_lag_seconds", site.lag_seconds);
    out.single("pgherd_site_delay_seconds", site.delay_seconds);
    out.flag("pgherd_synchronous_mode", state.seen.config.synchronous_mode != SynchronousMode::off);
    if (!state.rule_counts.empty()) {
        out.family("pgherd_decisions_total");
        for (const auto& [rule, count] : state.rule_counts) out.sample(count, {{"rule", rule}});
    }
    if (!state.takeovers.empty()) {
        out.family("pgherd_takeover_seconds");
        for (const auto& [phase, took] : state.takeovers) out.sample(took, {{"phase", phase}});
    }
    out.family("pgherd_store_renewal_seconds");
    out.sample(state.renewals);
    out.family("pgherd_postgres_answer_seconds");
    out.sample(state.observations);
    if (!state.operation_took.empty()) {
        out.family("pgherd_operation_duration_seconds");
        for (const auto& [operation, took] : state.operation_took)
            out.sample(fmt::format("{:.6f}", seconds(took)), {{"operation", operation}});
    }
}

}  // namespace

std::string metrics_text(const AgentState& state) {
    Exposition out({{"scope", state.config.scope}, {"name", state.config.name.text()}});
    out.single("patroni_version", digits_of_version(kPatroniVersion));
    add_server(out, state);
    add_cluster(out, state);
    add_own(out, state);
    add_gateway_metrics(out, state);
    return out.take();
}

}  // namespace pgherd::agent
