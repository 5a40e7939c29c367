#include "agent/brain/delayed_standby.h"

#include <algorithm>
#include <utility>

#include "cluster/model/apply_delay.h"
#include "lib/json/fields.h"

namespace pgherd::agent {
namespace {

// Longer than it takes to notice that replay is waiting for the delay.
constexpr Duration kBetweenCommits = std::chrono::seconds(10);

using Settings = std::map<std::string, std::string>;

// The recovery settings take precedence, as in PostgreSQL's files.
std::string delay_in(const Settings& recovery, const Settings& parameters, std::string otherwise = {}) {
    for (const Settings* settings : {&recovery, &parameters})
        if (const auto found = settings->find(std::string(kApplyDelay)); found != settings->end())
            return found->second;
    return otherwise;
}

std::string cluster_wide_delay(const DynamicConfig& config) {
    if (config.standby_cluster && !config.standby_cluster->recovery_min_apply_delay.empty())
        return config.standby_cluster->recovery_min_apply_delay;
    return delay_in(config.recovery_conf, config.parameters);
}

void imply_tags(Tags& tags, const JsonObject& written) {
    const auto imply = [&](std::string_view name, bool& tag, bool has_priority = false) {
        if (!written.contains(name) && !has_priority) tags.all[name] = tag = true;
    };
    imply("nofailover", tags.nofailover, tags.failover_priority.has_value());
    imply("nosync", tags.nosync, tags.sync_priority.has_value());
    imply("noloadbalance", tags.noloadbalance);
    // A clone would need WAL that the leader has already removed.
    tags.clonefrom = false;
    tags.all.stable_erase("clonefrom");
}

}  // namespace

// The server's answer also covers ALTER SYSTEM and included files.
std::string DelayedStandby::setting(const AgentState& state) {
    const PostgresState& pg = state.seen.pg;
    if (pg.apply_delay) reported_ = *pg.apply_delay;
    if (pg.apply_delay && pg.standby()) return reported_;
    const PostgresConfig& local = state.config.postgres;
    const std::string configured =
        delay_in(local.recovery_conf, local.parameters, cluster_wide_delay(state.seen.config));
    return parse_apply_delay(configured) > parse_apply_delay(reported_) ? configured : reported_;
}

// The delay that does not set a member apart: the cluster's, or the one that its leader has, too.
Duration DelayedStandby::common_delay(const AgentState& state, Duration own) {
    const auto& view = state.seen.cluster;
    if (state.seen.pg.primary() || (view && !view->initialize && !state.seen.pg.standby())) return own;
    const MemberName& leader = view && !view->unlocked() ? view->leader->name : state.recalls.leader;
    if (leader == state.config.name) return own;
    if (const Member* record = view ? view->member(leader) : nullptr)
        leaders_delay_ = apply_delay(record->tags);
    return std::max(leaders_delay_, parse_apply_delay(cluster_wide_delay(state.seen.config)));
}

bool DelayedStandby::replays_local_wal(const ha::Observation& seen) {
    const PostgresState& pg = seen.pg;
    if (!pg.standby()) return false;
    if (std::exchange(replayed_, pg.replayed) != pg.replayed || pg.streaming()) progress_at_ = seen.now;
    if (pg.streaming() || (!pg.reads_own_wal && pg.replayed >= pg.received)) return false;
    return pg.replay_held == ReplayObstacle::delay || seen.now - progress_at_ < kBetweenCommits;
}

void DelayedStandby::see(AgentState& state) {
    const std::string delay = setting(state);
    const Duration length = parse_apply_delay(delay);
    const bool delayed = length > Duration::zero();
    const bool set_apart = length > common_delay(state, length);
    state.waits_out_delay = delayed && replays_local_wal(state.seen);
    Tags& tags = state.config.tags;
    if (delayed || is_delayed(tags)) tags = own_;
    if (delayed) tags.all[kApplyDelay] = delay;
    if (set_apart) imply_tags(tags, object_or_empty(state.config.document, "tags"));
}

}  // namespace pgherd::agent
