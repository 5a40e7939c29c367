// A member as GET /cluster and the events of an agent show it to whoever follows the cluster from outside.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/json/json.h"

namespace pgherd {

struct MemberSeen {
    std::string name;
    std::string role;   // as `ctl list` shows it: "leader", "replica", "sync_standby", …
    std::string state;  // "running", "streaming", …
    std::string host;   // of PostgreSQL
    std::uint16_t port = 5432;
    std::string api_url;              // "http://host:8008/patroni"
    std::optional<std::int64_t> lag;  // bytes not replayed yet; absent = unknown
    bool no_load_balance = false;
    bool offers_tls = true;        // unless it says that it has none
    bool may_lead = true;          // as far as its tags say
    bool pending_restart = false;  // a changed parameter counts only then
    bool diverged = false;         // it keeps commits that the leader lacks
    bool operator==(const MemberSeen&) const = default;

    bool leads() const { return role == "leader" || role == "standby_leader"; }
    bool synchronous() const { return role == "sync_standby" || role == "quorum_standby"; }
};

MemberSeen parse_member_seen(const JsonObject& object);
// The lag alone, which the events called "positions" tell.
std::optional<std::int64_t> parse_lag(const JsonObject& object);

}  // namespace pgherd
