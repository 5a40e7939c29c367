#include "cluster/patroni/known_keys.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

namespace pgherd {
namespace {

constexpr std::string_view kLibpqOptions =
    "password sslmode sslcert sslkey sslpassword sslrootcert sslcrl sslcrldir "
    "sslnegotiation sslcertmode sslcompression sslsni sslkeylogfile ssl_min_protocol_version "
    "ssl_max_protocol_version requiressl gssencmode gsslib gssdelegation krbsrvname channel_binding "
    "require_auth requirepeer host hostaddr port dbname user passfile service connect_timeout "
    "client_encoding options application_name fallback_application_name keepalives keepalives_idle "
    "keepalives_interval keepalives_count tcp_user_timeout replication target_session_attrs "
    "load_balance_hosts min_protocol_version max_protocol_version scram_client_key scram_server_key "
    "oauth_issuer oauth_client_id oauth_client_secret oauth_scope oauth_ca_file servicefile";

std::vector<std::string_view> names_in(std::string_view text) {
    std::vector<std::string_view> names;
    for (; !text.empty(); text.remove_prefix(std::min(names.back().size() + 1, text.size())))
        names.push_back(text.substr(0, text.find(' ')));
    return names;
}

void accept_name(KnownSection& section, std::string_view name) {
    if (name != "NAME" && !section.has(name)) section.names.push_back(name);
}

}  // namespace

bool KnownSection::has(std::string_view key) const {
    return std::ranges::contains(names, key);
}

std::string KnownSection::path_of(std::string_view key) const {
    return path.empty() ? std::string(key) : fmt::format("{}.{}", path, key);
}

// A misplaced key is referred to the first of these sections that has it.
KnownKeys::KnownKeys(Values values) : values_(std::move(values)) {
    AgentConfig& agent = values_.agent;
    add("", agent_keys::top(agent));
    add("sqlite", agent_keys::sqlite(agent.store));
    add("etcd3", agent_keys::etcd(agent.store));
    add("etcd", agent_keys::etcd(agent.store));
    add("kubernetes", agent_keys::kubernetes(agent.store.kubernetes));
    add("kubernetes.ports.*", agent_keys::kubernetes_port(values_.port));
    add("restapi", agent_keys::restapi(agent.restapi));
    add("ctl", agent_keys::ctl(agent.ctl));
    add("postgresql", agent_keys::postgresql(agent.postgres));
    add("postgresql.authentication", {.others = "superuser replication rewind"});
    add("postgresql.authentication.*", agent_keys::login(agent.postgres.superuser));
    add("postgresql.authentication.*", {.others = kLibpqOptions});
    add("postgresql.bin_name",
        {.others = "postgres initdb pg_basebackup pg_controldata pg_rewind pg_ctl pg_isready"});
    add("bootstrap", agent_keys::bootstrap(agent.bootstrap));
    add_dynamic_sections();
    add("tags", agent_keys::tags(agent.tags));
    section("tags").takes_own_keys = true;
    add("watchdog", agent_keys::watchdog(agent.watchdog));
    add("log", agent_keys::log(agent.log));
    add("steward", agent_keys::steward(values_.steward));
}

void KnownKeys::add_dynamic_sections() {
    add("bootstrap.dcs", agent_keys::dynamic(values_.dynamic));
    section("bootstrap.dcs").takes_own_keys = true;
    add("bootstrap.dcs.postgresql", agent_keys::dynamic_postgresql(values_.dynamic));
    agent_keys::Table inherited = agent_keys::postgresql(values_.agent.postgres);
    std::erase_if(inherited.keys, [](const auto& key) { return !is_inherited_postgres_key(key.name); });
    for (agent_keys::Key& key : inherited.keys) key.traits = agent_keys::kPlain;
    add("bootstrap.dcs.postgresql", {.keys = std::move(inherited.keys)});
    for (const char* slots : {"slots", "permanent_slots", "permanent_replication_slots"})
        add(fmt::format("bootstrap.dcs.{}.*", slots), agent_keys::slot(values_.slot));
    add("bootstrap.dcs.ignore_slots.*", {.others = "name type database plugin"});
    add("bootstrap.dcs.standby_cluster", agent_keys::standby_cluster(values_.remote));
}

KnownSection& KnownKeys::section(const std::string& path) {
    const auto found = std::ranges::find(sections_, path, &KnownSection::path);
    return found != sections_.end() ? *found : sections_.emplace_back(KnownSection{.path = path});
}

void KnownKeys::add(const std::string& path, const agent_keys::Table& table) {
    for (agent_keys::Key key : table.keys) {
        const std::size_t dot = key.name.find('.');
        const std::string_view first = key.name.substr(0, dot);
        accept_name(section(path), first);
        if (dot == std::string_view::npos) {
            section(path).keys.push_back(std::move(key));
            continue;
        }
        key.name.remove_prefix(dot + 1);
        add(section(path).path_of(first), {.keys = {key}});
    }
    for (const std::string_view name : names_in(table.others)) accept_name(section(path), name);
}

const KnownSection* KnownKeys::find(std::string_view path) const {
    const std::string_view around = path.substr(0, std::min(path.find_last_of(".["), path.size()));
    for (const KnownSection& known : sections_)
        if (known.path == path || (known.path.ends_with(".*") && around != path &&
                                   known.path.substr(0, known.path.size() - 2) == around))
            return &known;
    return nullptr;
}

bool is_libpq_option(std::string_view name) {
    return std::ranges::count(names_in(kLibpqOptions), name) > 0;
}

// The exceptions are the settings that only a member's own file can have, and those that DynamicConfig holds
// itself, because they are merged by other rules (postgres/config/rendering.h).
bool is_inherited_postgres_key(std::string_view key) {
    constexpr auto kApart = std::to_array<std::string_view>(
        {"connect_address", "proxy_address", "listen", "config_dir", "data_dir", "wal_dir", "pgpass",
         "authentication", "parameters", "pg_hba", "pg_ident", "recovery_conf", "use_pg_rewind", "use_slots",
         "memory_percent"});
    return !std::ranges::contains(kApart, key);
}

}  // namespace pgherd
