#include "agent/brain/events.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "agent/brain/event_types.h"
#include "agent/brain/own_health.h"
#include "agent/brain/rest_bodies.h"
#include "cluster/api/events.h"
#include "lib/base/assert.h"
#include "lib/json/json.h"

namespace pgherd::agent {
namespace {

constexpr std::array kPositions{"lsn", "lag", "receive_lsn", "receive_lag", "replay_lsn", "replay_lag"};

// The members of a snapshot by name, each without its positions, which are returned by themselves.
struct Members {
    std::map<std::string, JsonObject> members;
    JsonObject positions;

    explicit Members(const JsonObject& snapshot) {
        const Json* list = snapshot.if_contains("members");
        if (!list) return;
        for (const Json& entry : list->as_array()) {
            JsonObject member = entry.as_object(), at;
            for (const char* key : kPositions) {
                if (const Json* value = member.if_contains(key)) at[key] = *value;
                member.erase(key);
            }
            std::string name(member["name"].as_string());
            if (!at.empty()) positions[name] = std::move(at);
            members[name] = std::move(member);
        }
    }
};

Json value_of(const JsonObject& object, std::string_view key) {
    const Json* value = object.if_contains(key);
    return value ? *value : Json(nullptr);
}

std::vector<api::ClusterProblem> problem_list(const AgentState& state) {
    std::vector<api::ClusterProblem> list;
    for (const health::Problem& problem : cluster_problems(state))
        list.push_back({std::string(to_string(problem.kind)),
                        problem.member.empty() ? std::nullopt : std::optional(problem.member.text()),
                        problem.with_hint()});
    return list;
}

}  // namespace

void Events::show(const AgentState& state) {
    Troubles troubles = own_troubles(state);
    if (state.seen.cluster == shown_ && stale_ == !state.seen.store_ok && troubles == troubles_) return;
    troubles_ = std::move(troubles);
    shown_ = state.seen.cluster;
    stale_ = !state.seen.store_ok;
    time_ = to_iso(state.seen.wall);
    api::ClusterSnapshot cluster{cluster_status(state)};
    if (shown_ && !shown_->unlocked()) cluster.lock_holder = shown_->leader->name.text();
    cluster.primary = primary();
    cluster.handing_over = handing_over();
    cluster.upgrading = state.upgrade_holds();
    cluster.config = config_body(state).value_or(JsonObject());
    cluster.stale = stale_;
    cluster.problems = problem_list(state);
    cluster.troubles = troubles_;
    cluster.decision = value_of(snapshot_, "decision");
    JsonObject now = to_object(cluster);
    const std::string before = ring_.last_id();
    compare(now);
    snapshot_ = std::move(now);
    if (ring_.last_id() != before && on_news) on_news();
}

// Who takes writes: the leader, once its PostgreSQL runs as a primary.
std::optional<std::string> Events::primary() const {
    const Member* leader = shown_ ? shown_->leader_member() : nullptr;
    return leader && leader->takes_writes() ? std::optional(leader->name.text()) : std::nullopt;
}

// The leader, when it is about to stop. It stays named until another member takes writes, or it leads again.
std::optional<std::string> Events::handing_over() const {
    auto before = from_json_as<std::optional<std::string>>(value_of(snapshot_, "handing_over"));
    if (!shown_ || shown_->unlocked()) return before;
    const std::string& name = shown_->leader->name.text();
    const Member* leader = shown_->leader_member();
    if (leader && leader->handing_over) return name;
    const bool in_office = leader && (leader->takes_writes() || leader->role == Role::standby_leader);
    return before != name && !in_office ? before : std::nullopt;
}

void Events::compare(const JsonObject& now) {
    const auto add_changed = [&](std::initializer_list<std::string_view> keys) {
        for (const std::string_view key : keys)
            if (Json value = value_of(now, key); value != value_of(snapshot_, key))
                add(key, std::move(value));
    };
    // Whoever applies one event at a time must not find the former primary named without its handover.
    if (value_of(now, "handing_over").is_null())
        add_changed({"stale", "upgrading", "leader", "primary", "handing_over"});
    else
        add_changed({"stale", "upgrading", "handing_over", "leader", "primary"});
    add_changed({"config", "scheduled_switchover"});
    const Members before(snapshot_), after(now);
    for (const auto& [name, member] : after.members) {
        auto known = before.members.find(name);
        if (known == before.members.end() || known->second != member) add("member", member);
    }
    for (const auto& [name, member] : before.members)
        if (!after.members.contains(name)) add("member_gone", Json(name));
    if (after.positions != before.positions) add("positions", after.positions, EventRing::Keep::latest);
    add_changed({"problems", "troubles"});
}

void Events::decided(const ha::Decision& decision, const AgentState& state) {
    time_ = to_iso(state.seen.wall);
    JsonObject body{{"member", state.config.name.text()},
                    {"rule", Json(decision.rule)},
                    {"text", decision.text},
                    {"needs_operator", decision.needs_operator}};
    snapshot_["decision"] = body;
    add("decision", std::move(body));
    if (on_news) on_news();
}

void Events::order(JsonObject order) {
    add("order", std::move(order));
    if (on_news) on_news();
}

void Events::add(std::string_view type, Json data, EventRing::Keep keep) {
    PGHERD_ASSERT(std::ranges::contains(kEventTypes, type), type);
    ring_.add(type, to_text(JsonObject{{"time", time_}, {type, std::move(data)}}), keep);
}

std::string Events::next(std::string& last_id) const {
    if (auto news = ring_.after(last_id)) return *news;
    last_id = ring_.last_id();
    return EventRing::format(last_id, "cluster",
                             to_text(JsonObject{{"time", time_}, {"cluster", snapshot_}}));
}

}  // namespace pgherd::agent
