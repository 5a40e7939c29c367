#include "agent/brain/events.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "agent/brain/event_types.h"
#include "agent/brain/own_health.h"
#include "agent/brain/rest_bodies.h"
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

boost::json::array problem_list(const AgentState& state) {
    boost::json::array list;
    for (const auto& [kind, member, sentence] : cluster_problems(state))
        list.push_back(JsonObject{{"kind", Json(to_string(kind))},
                                  {"member", member.empty() ? Json(nullptr) : Json(member.text())},
                                  {"text", sentence}});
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
    JsonObject now = cluster_body(state);
    now["leader"] = shown_ && !shown_->unlocked() ? Json(shown_->leader->name.text()) : Json(nullptr);
    now["primary"] = primary();
    now["handing_over"] = handing_over();
    now["upgrading"] = state.upgrade_holds();
    now["config"] = config_body(state).value_or(JsonObject());
    now["stale"] = stale_;
    now["problems"] = problem_list(state);
    now["troubles"] = object_of(troubles_);
    now["decision"] = value_of(snapshot_, "decision");
    const std::string before = ring_.last_id();
    compare(now);
    snapshot_ = std::move(now);
    if (ring_.last_id() != before && on_news) on_news();
}

// Who takes writes: the leader, once its PostgreSQL runs as a primary.
Json Events::primary() const {
    const Member* leader = shown_ ? shown_->leader_member() : nullptr;
    return leader && leader->takes_writes() ? Json(leader->name.text()) : Json(nullptr);
}

// The leader, when it is about to stop. While nobody leads, it still is whoever was told before.
Json Events::handing_over() const {
    if (!shown_ || shown_->unlocked()) return value_of(snapshot_, "handing_over");
    const Member* leader = shown_->leader_member();
    return leader && leader->handing_over ? Json(leader->name.text()) : Json(nullptr);
}

void Events::compare(const JsonObject& now) {
    for (std::string_view key :
         {"stale", "upgrading", "handing_over", "leader", "primary", "config", "scheduled_switchover"})
        if (Json value = value_of(now, key); value != value_of(snapshot_, key)) add(key, std::move(value));
    const Members before(snapshot_), after(now);
    for (const auto& [name, member] : after.members) {
        auto known = before.members.find(name);
        if (known == before.members.end() || known->second != member) add("member", member);
    }
    for (const auto& [name, member] : before.members)
        if (!after.members.contains(name)) add("member_gone", Json(name));
    if (after.positions != before.positions) add("positions", after.positions, EventRing::Keep::latest);
    for (const std::string_view key : {"problems", "troubles"})
        if (Json value = value_of(now, key); value != value_of(snapshot_, key)) add(key, std::move(value));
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
    PGHERD_ASSERT(std::ranges::find(kEventTypes, type) != kEventTypes.end(), type);
    ring_.add(type, to_text(JsonObject{{"time", time_}, {type, std::move(data)}}), keep);
}

std::string Events::next(std::string& last_id) const {
    if (auto news = ring_.after(last_id)) return *news;
    last_id = ring_.last_id();
    return EventRing::format(last_id, "cluster",
                             to_text(JsonObject{{"time", time_}, {"cluster", snapshot_}}));
}

}  // namespace pgherd::agent
