#include "cluster/api/events.h"

#include <algorithm>

namespace pgherd::api {
namespace {

// The event `member` has no positions, so the known ones stay. The list stays sorted by name.
void replace_member(std::vector<ClusterMember>& members, ClusterMember member) {
    if (member.name.empty()) return;
    const auto place = std::ranges::lower_bound(members, member.name, {}, &ClusterMember::name);
    if (place == members.end() || place->name != member.name) {
        members.insert(place, std::move(member));
        return;
    }
    member.positions = place->positions;
    *place = std::move(member);
}

void move_positions(std::vector<ClusterMember>& members, const std::map<std::string, Positions>& positions) {
    for (ClusterMember& member : members)
        if (const auto found = positions.find(member.name); found != positions.end())
            member.positions = found->second;
}

}  // namespace

void fields(Codec& codec, ClusterProblem& problem) {
    codec.always("kind", problem.kind);
    codec.always("member", problem.member);
    codec.always("text", problem.text);
}

void fields(Codec& codec, ClusterSnapshot& snapshot) {
    fields(codec, static_cast<ClusterStatus&>(snapshot));
    codec.always("leader", snapshot.lock_holder);
    codec.always("primary", snapshot.primary);
    codec.always("handing_over", snapshot.handing_over);
    codec.always("upgrading", snapshot.upgrading);
    codec.always("config", snapshot.config);
    codec.always("stale", snapshot.stale);
    codec.always("problems", snapshot.problems);
    codec.always("troubles", snapshot.troubles);
    codec.always("decision", snapshot.decision);
}

Change apply_event(ClusterSnapshot& snapshot, std::string_view type, std::string_view data) {
    if (type == "decision" || type == "order") return Change::none;
    const auto event = parse_json_object(data);
    const Json* value = event ? event->if_contains(type) : nullptr;
    if (!value) return Change::none;
    if (type == "cluster") {
        snapshot = from_json_as<ClusterSnapshot>(*value);
        return Change::config;
    }
    if (type == "positions") {
        move_positions(snapshot.members, from_json_as<std::map<std::string, Positions>>(*value));
        return Change::positions;
    }
    if (type == "member")
        replace_member(snapshot.members, from_json_as<ClusterMember>(*value));
    else if (type == "member_gone")
        std::erase_if(snapshot.members, [name = from_json_as<std::string>(*value)](const auto& member) {
            return member.name == name;
        });
    else
        read_into(*event, snapshot);
    if (type != "config") return Change::other;
    // A pause has no event of its own.
    snapshot.pause =
        from_json_as<bool>(snapshot.config.contains("pause") ? snapshot.config.at("pause") : Json());
    return Change::config;
}

}  // namespace pgherd::api
