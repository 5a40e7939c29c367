#include "steward/core/situation.h"

#include <algorithm>

#include "cluster/patroni/dynamic_config.h"
#include "cluster/spec/care_mark.h"
#include "cluster/spec/cluster_document.h"
#include "lib/json/fields.h"

namespace pgherd::steward {
namespace {

std::optional<std::string> name_in(const JsonObject& object, std::string_view key) {
    std::string name = text_in(object, key);
    return name.empty() ? std::nullopt : std::optional(std::move(name));
}

// An event about a member tells no positions.
void take_member(Situation& situation, const JsonObject& object) {
    MemberSeen seen = parse_member_seen(object);
    if (seen.name.empty()) return;
    MemberSeen& member = situation.members[seen.name];
    if (!seen.lag) seen.lag = member.lag;
    member = std::move(seen);
}

void take_config(Situation& situation, const JsonObject& config) {
    if (auto care = read_care(config)) {
        situation.care = std::move(*care);
        situation.mark = care_mark(config);
        situation.care_mistake.clear();
    } else {
        situation.care_mistake = care.error().message;
    }
    if (auto dynamic = parse_dynamic_config(config)) situation.config = std::move(*dynamic);
}

void take_positions(Situation& situation, const JsonObject& positions) {
    for (auto& [name, member] : situation.members)
        if (const JsonObject* at = object_in(positions, name)) member.lag = parse_lag(*at);
}

void take_snapshot(Situation& situation, const JsonObject& cluster) {
    situation.members.clear();
    for (const Json& entry : list_in(cluster, "members"))
        if (entry.is_object()) take_member(situation, entry.get_object());
    situation.primary = name_in(cluster, "primary");
    situation.handing_over = name_in(cluster, "handing_over");
    situation.upgrading = flag_in(cluster, "upgrading");
    situation.stale = flag_in(cluster, "stale");
    take_config(situation, object_or_empty(cluster, "config"));
}

// Whoever asks repeats an order that seems to have been lost.
void take_order(Situation& situation, const JsonObject& order) {
    constexpr std::size_t kKept = 16;
    if (std::ranges::find(situation.orders, order) != situation.orders.end()) return;
    if (situation.orders.size() == kKept) situation.orders.erase(situation.orders.begin());
    situation.orders.push_back(order);
}

}  // namespace

const MemberSeen* Situation::member(const std::string& name) const {
    const auto found = members.find(name);
    return found == members.end() ? nullptr : &found->second;
}

bool apply_event(Situation& situation, std::string_view type, std::string_view data) {
    const auto event = parse_json_object(data);
    if (!event) return false;
    const JsonObject& value = object_or_empty(*event, type);
    if (type == "cluster")
        take_snapshot(situation, value);
    else if (type == "member")
        take_member(situation, value);
    else if (type == "member_gone")
        situation.members.erase(text_in(*event, type));
    else if (type == "positions")
        take_positions(situation, value);
    else if (type == "config")
        take_config(situation, value);
    else if (type == "primary")
        situation.primary = name_in(*event, type);
    else if (type == "handing_over")
        situation.handing_over = name_in(*event, type);
    else if (type == "upgrading")
        situation.upgrading = flag_in(*event, type);
    else if (type == "order")
        take_order(situation, value);
    else if (type == "stale")
        situation.stale = flag_in(*event, type);
    else
        return false;
    return true;
}

}  // namespace pgherd::steward
