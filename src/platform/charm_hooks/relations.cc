#include "platform/charm_hooks/relations.h"

#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::juju {
namespace {

// An endpoint of metadata.yaml, and which data its interface uses. Nothing else is read.
struct Endpoint {
    const char* name;
    bool leader_only = false;
    bool has_users = false;
    bool own_application = false;
    bool own_unit = false;
    bool remote_units = false;
};
constexpr const char* kPeers = "database-peers";
constexpr std::array<Endpoint, 13> kEndpoints{{
    {.name = "certificates", .own_unit = true},
    {.name = "client-certificates", .own_unit = true},
    {.name = "database", .leader_only = true, .has_users = true, .own_application = true},
    {.name = "db", .leader_only = true, .has_users = true, .own_application = true, .remote_units = true},
    {.name = "db-admin",
     .leader_only = true,
     .has_users = true,
     .own_application = true,
     .remote_units = true},
    {.name = "grafana-dashboard", .leader_only = true, .own_application = true},
    {.name = "logging", .own_application = true, .remote_units = true},
    {.name = "metrics-endpoint", .own_application = true, .own_unit = true},
    {.name = "peer-certificates", .own_unit = true},
    {.name = "receive-ca-cert", .own_application = true, .remote_units = true},
    {.name = "replication", .own_application = true, .own_unit = true, .remote_units = true},
    {.name = "replication-offer", .own_application = true, .own_unit = true, .remote_units = true},
    {.name = "s3-parameters", .own_application = true},
}};

// "database:5", without any data.
charm::Relation relation_at(std::string_view key) {
    const std::size_t colon = key.find(':');
    return {.endpoint = std::string(key.substr(0, colon)),
            .id = static_cast<int>(parse_int(key.substr(colon + 1)).value_or(-1))};
}

// What Juju answers for a relation or a unit that was removed by force, while the unit's agent still lists
// it.
bool is_gone(const Error& error) {
    return error.code == ErrorCode::not_found || error.code == ErrorCode::denied;
}

Result<std::vector<std::string>> ask_names(HookTools& tools, std::vector<std::string> command) {
    PGHERD_TRY(const Json list, tools.ask(std::move(command)));
    std::vector<std::string> names;
    if (list.is_array())
        for (const Json& name : list.get_array())
            if (name.is_string()) names.emplace_back(name.get_string());
    return names;
}

// `whose`: an application or a unit.
Result<charm::Bag> read_bag(HookTools& tools, const charm::Relation& relation, const std::string& whose) {
    std::vector<std::string> command{"relation-get", "-r", relation.key()};
    if (!whose.contains('/')) command.emplace_back("--app");
    command.insert(command.end(), {"-", whose});
    PGHERD_TRY(const Json bag, tools.ask(std::move(command)));
    return to_bag(bag);
}

Status read_other_side(HookTools& tools, const Endpoint& endpoint, charm::Relation& relation) {
    PGHERD_TRY(const Json name, tools.ask({"relation-list", "--app", "-r", relation.key()}));
    if (name.is_string()) relation.application = name.get_string();
    if (!relation.application.empty()) {
        PGHERD_TRY(relation.remote, read_bag(tools, relation, relation.application));
    }
    // An application that gives its authorities by itself has nothing more to say.
    if (!endpoint.remote_units || relation.remote.contains("certificates")) return {};
    PGHERD_TRY(const auto units, ask_names(tools, {"relation-list", "-r", relation.key()}));
    for (const std::string& unit : units)
        if (auto bag = read_bag(tools, relation, unit))
            relation.units[unit] = std::move(*bag);
        else if (!is_gone(bag.error()))
            return std::unexpected(bag.error());
    return {};
}

// Before 3.6.2 Juju cannot tell the other side's model.
bool is_offer(HookTools& tools, const charm::Relation& relation, const charm::Facts& facts) {
    // The address of a secret is written in the hook that grants it, which would have failed.
    const bool has_secret = relation.own.contains("secret-user") ||
                            charm::value_in(relation.own, "requests").contains("secret-user");
    if (relation.endpoint != "database" || has_secret || relation.is_consumer()) return false;
    const auto model = tools.ask({"relation-model-get", "-r", relation.key()});
    const std::string uuid = model ? charm::value_in(to_bag(*model), "uuid") : "";
    return !uuid.empty() && uuid != facts.model_uuid;
}

Status read_own_side(HookTools& tools, const Endpoint& endpoint, const charm::Facts& facts,
                     charm::Relation& relation) {
    if (endpoint.own_application && facts.leader) {
        PGHERD_TRY(relation.own, read_bag(tools, relation, facts.application()));
    }
    if (endpoint.own_unit) {
        PGHERD_TRY(relation.own_unit, read_bag(tools, relation, facts.unit));
    }
    relation.is_offer = is_offer(tools, relation, facts);
    return {};
}

}  // namespace

Result<std::vector<std::string>> read_relations(HookTools& tools, const std::string& breaking,
                                                charm::Facts& facts) {
    PGHERD_TRY(const auto peers, ask_names(tools, {"relation-ids", kPeers}));
    if (!peers.empty() && peers.front() != breaking) {
        facts.peers = relation_at(peers.front());
        PGHERD_TRY(facts.peers->own, read_bag(tools, *facts.peers, facts.application()));
    }
    std::vector<std::string> unreadable;
    for (const Endpoint& endpoint : kEndpoints) {
        if (endpoint.leader_only && !facts.leader) continue;
        PGHERD_TRY(const auto keys, ask_names(tools, {"relation-ids", endpoint.name}));
        for (const std::string& key : keys) {
            if (key == breaking) continue;
            charm::Relation relation = relation_at(key);
            if (const Status read = read_other_side(tools, endpoint, relation); !read) {
                if (!is_gone(read.error())) return std::unexpected(read.error());
                unreadable.push_back(fmt::format("cannot read relation {}: {}", key, read.error().message));
                // Its users stay until Juju breaks it. It asks for nothing, so nothing is written to it.
                if (endpoint.has_users) facts.relations.push_back(relation_at(key));
                continue;
            }
            PGHERD_CHECK(read_own_side(tools, endpoint, facts, relation));
            facts.relations.push_back(std::move(relation));
        }
    }
    return unreadable;
}

charm::Bag to_bag(const Json& json) {
    charm::Bag bag;
    if (json.is_object())
        for (const auto& [key, value] : json.get_object())
            if (value.is_string()) bag.emplace(key, value.get_string());
    return bag;
}

}  // namespace pgherd::juju
