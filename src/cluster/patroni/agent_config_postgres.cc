// The postgresql section.
#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/model/wal_dir.h"
#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/agent_config_sections.h"
#include "cluster/patroni/known_keys.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

// "host[,host…]:port"; the port belongs to all of them.
void read_listen(const Section& postgresql, PostgresConfig& config) {
    const Json* value = postgresql.find("listen");
    if (!value) return;
    if (!value->is_string())
        return postgresql.mistake("listen", fmt::format("expected host:port, got {}", describe(*value)));
    config.listen_hosts.clear();
    for (const auto& part : split(value->get_string(), ',')) {
        auto endpoint = parse_endpoint(part, kDefaultPostgresPort);
        if (!endpoint)
            return postgresql.mistake("listen",
                                      fmt::format("expected host:port, but {}", endpoint.error().message));
        config.listen_hosts.push_back(endpoint->host);
        config.port = endpoint->port;
    }
}

void read_addresses(const Section& postgresql, PostgresConfig& config) {
    read_listen(postgresql, config);
    if (postgresql.has("connect_address") || config.listen_hosts.empty()) return;
    if (config.listen_hosts.size() == 1 && is_concrete_host(config.listen_hosts[0]))
        config.connect_address = {config.listen_hosts[0], config.port};
    else
        postgresql.mistake("connect_address", fmt::format("missing; cannot be derived from \"listen\" ({})",
                                                          fmt::join(config.listen_hosts, ",")));
}

void read_directories(const Section& postgresql, const MemberName& name, PostgresConfig& config) {
    if (config.data_dir.empty())
        return postgresql.mistake("data_dir", "missing; expected the path of the data directory");
    while (config.data_dir.size() > 1 && config.data_dir.back() == '/') config.data_dir.pop_back();
    std::string wal_dir;
    agent_keys::read_line(postgresql, "wal_dir", wal_dir);
    if (!wal_dir.empty() && !may_keep_wal(wal_dir, config.data_dir))
        postgresql.mistake("wal_dir",
                           fmt::format("expected an absolute path outside data_dir, got \"{}\"", wal_dir));
    if (!postgresql.has("config_dir")) config.config_dir = config.data_dir;
    if (!postgresql.has("pgpass"))
        config.pgpass = std::filesystem::path(config.data_dir).parent_path() / (".pgpass_" + name.text());
}

void read_credentials(const Section& section, Credentials& credentials) {
    read_keys(section, agent_keys::login(credentials));
    read_password_file(section, credentials.password);
    for (const auto& [key, value] : section.object()) {
        std::string_view option = key;
        if (option == "username" || option.starts_with("password") || value.is_null()) continue;
        section.read(option, credentials.options[std::string(option)]);
    }
    // libpq would refuse every connection for one such option, which may also be a misspelt password.
    std::erase_if(credentials.options, [](const auto& option) { return !is_libpq_option(option.first); });
}

std::vector<ReplicaMethod> find_methods(const Section& postgresql, const std::vector<std::string>& names) {
    std::vector<ReplicaMethod> methods;
    for (const std::string& name : names) {
        if (name == "basebackup")
            methods.push_back({.name = name});
        else if (postgresql.has(name))
            methods.push_back(read_method(postgresql.section(name), name));
        else  // Its section may be in the dynamic configuration. Without any, Patroni runs the name.
            methods.push_back({.name = name, .command = name});
    }
    return methods;
}

void read_replica_methods(const Section& postgresql, PostgresConfig& config) {
    std::vector<std::string> names;
    postgresql.read_list_or_text(
        postgresql.has("create_replica_methods") ? "create_replica_methods" : "create_replica_method", names);
    config.create_replica_methods = find_methods(postgresql, names);
}

void find_socket_dir(PostgresConfig& config) {
    if (auto found = config.parameters.find("unix_socket_directories"); found != config.parameters.end())
        config.socket_dir = std::string(trim(split(found->second, ',').front()));
    if (config.socket_dir.size() > 1 && config.socket_dir.starts_with('"') &&
        config.socket_dir.ends_with('"'))
        config.socket_dir = config.socket_dir.substr(1, config.socket_dir.size() - 2);
}

}  // namespace

ReplicaMethod read_method(const Section& section, std::string name) {
    ReplicaMethod method{.name = std::move(name)};
    read_keys(section, agent_keys::method(method));
    if (method.command.empty()) section.mistake("command", "missing; expected the command to run");
    constexpr std::array<std::string_view, 4> own{"command", "no_params", "keep_existing_recovery_conf",
                                                  "recovery_conf"};
    for (const auto& [key, value] : section.object()) {
        const std::string option(key);
        if (std::ranges::contains(own, option) || value.is_null()) continue;
        section.read(option, method.options[option]);
        // Commands know the words of Patroni, which is written in Python.
        if (value.is_bool()) method.options[option] = value.get_bool() ? "True" : "False";
    }
    return method;
}

void read_postgres(const Section& postgresql, const MemberName& name, PostgresConfig& config) {
    read_keys(postgresql, agent_keys::postgresql(config));
    read_addresses(postgresql, config);
    read_directories(postgresql, name, config);
    Section authentication = postgresql.section("authentication");
    read_credentials(authentication.section("superuser"), config.superuser);
    read_credentials(authentication.section("replication"), config.replication);
    read_credentials(authentication.section("rewind"), config.rewind);
    read_replica_methods(postgresql, config);
    find_socket_dir(config);
}

Result<PostgresConfig> complete_postgres(const AgentConfig& member, const PostgresConfig& own,
                                         const DynamicConfig& dynamic) {
    JsonObject all = object_or_empty(member.document, "postgresql");
    bool more = false;
    for (const auto& [key, value] : object_or_empty(dynamic.document, "postgresql"))
        if (is_inherited_postgres_key(key) && !all.contains(key)) {
            all[key] = value;
            more = true;
        }
    const auto& remote = dynamic.standby_cluster;
    const bool has_methods = remote && !remote->create_replica_methods.empty();
    if (!more && !has_methods) return own;
    Mistakes mistakes;
    const Section postgresql(all, "postgresql", mistakes);
    PostgresConfig result;
    read_postgres(postgresql, member.name, result);
    if (has_methods) result.standby_leader_methods = find_methods(postgresql, remote->create_replica_methods);
    PGHERD_CHECK(mistakes.status());
    // Their files may have changed since.
    result.superuser = own.superuser;
    result.replication = own.replication;
    result.rewind = own.rewind;
    return result;
}

}  // namespace pgherd
