// How the cluster is, as the agent's events tell it. Pure.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/dynamic_config.h"
#include "cluster/patroni/member_seen.h"
#include "cluster/spec/care.h"
#include "lib/json/json.h"

namespace pgherd::steward {

struct Situation {
    std::string self;                           // the member that this steward is beside
    std::optional<std::string> primary;         // runs as a primary and has the right to
    std::optional<std::string> handing_over;    // the primary that is about to hand over
    bool upgrading = false;                     // all servers stop for a major upgrade
    std::map<std::string, MemberSeen> members;  // by name
    DynamicConfig config;
    Care care;
    std::string mark;                // care_mark() of the configuration that `care` is from
    std::string care_mistake;        // why the newest wish was not understood; `care` is the one before
    std::vector<JsonObject> orders;  // what people have asked of this steward lately, the latest last
    bool stale = false;              // the agent has lost the store, so this may be old

    bool beside_primary() const { return primary == self; }
    const MemberSeen* member(const std::string& name) const;
    const MemberSeen* primary_member() const { return primary ? member(*primary) : nullptr; }
};
using SituationPtr = std::shared_ptr<const Situation>;

// Changes the situation by one event. Gives whether it is another one now.
bool apply_event(Situation& situation, std::string_view type, std::string_view data);

}  // namespace pgherd::steward
