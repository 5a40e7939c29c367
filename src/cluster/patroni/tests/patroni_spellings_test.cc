// Forms that Patroni loads, as Spilo and old files have them.
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/dynamic_config.h"
#include "lib/base/testing/temp_dir.h"
#include "lib/json/json.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

// The smallest file, with the keys of `changes` added, or removed where they are null.
AgentConfig member_with(std::string_view changes, const Environment& environment = {}) {
    JsonObject file =
        parse_yaml("{scope: c1, name: a, sqlite: {path: s.db}, postgresql: {data_dir: d}}", "")->as_object();
    merge_patch(file, parse_yaml(changes, "").value().as_object());
    const auto config = parse_agent_config(to_text(file), "patroni.yml", environment);
    EXPECT_TRUE(config) << config.error().message;
    return config.value_or(AgentConfig{});
}

StoreConfig etcd_with(const std::string& section, const Environment& environment = {}) {
    return member_with("{sqlite: null, etcd3: " + section + "}", environment).store;
}

TEST(PatroniSpellings, TheNameMayStandInThePostgresqlSection) {
    EXPECT_EQ(member_with("{name: null, postgresql: {name: b}}").name, MemberName("b"));
    EXPECT_EQ(member_with("{postgresql: {name: b}}").name, MemberName("a"));
}

TEST(PatroniSpellings, LoginsHaveFormerKeys) {
    const AgentConfig config = member_with(
        "{restapi: {auth: 'admin:se:cret'}, postgresql: {superuser: {password: s}, replication: {username: "
        "r}}}");
    EXPECT_EQ(config.restapi.username, "admin");
    EXPECT_EQ(config.restapi.password, "se:cret");
    EXPECT_EQ(config.postgres.superuser.password, "s");
    EXPECT_EQ(config.postgres.replication.username, "r");
}

TEST(PatroniSpellings, TheLastColonBeginsThePort) {
    const auto listen = [](const std::string& address) {
        return member_with("{restapi: {connect_address: 'h:1', listen: '" + address + "'}}").restapi.listen;
    };
    EXPECT_EQ(listen(":8009"), (Endpoint{"*", 8009}));
    EXPECT_EQ(listen(":::8009"), (Endpoint{"::", 8009}));
    EXPECT_EQ(listen("::1:8009"), (Endpoint{"::1", 8009}));
    EXPECT_EQ(listen("fd00::7:8008"), (Endpoint{"fd00::7", 8008}));
    for (const char* address : {"::", "::1", "fd00::8008", "fd00::7:1234"})
        EXPECT_EQ(listen(address), (Endpoint{address, 8008}));
    const auto both = member_with("{postgresql: {connect_address: h, listen: '0.0.0.0,:::5433'}}").postgres;
    EXPECT_EQ(both.listen_hosts, (std::vector<std::string>{"0.0.0.0", "::"}));
    EXPECT_EQ(both.port, 5433);
}

TEST(PatroniSpellings, EtcdHasOnePortForAllHostsAndALoginInItsUrl) {
    EXPECT_EQ(etcd_with("{hosts: 'a,b:1', port: '4001'}").endpoints,
              (std::vector<Endpoint>{{"a", 4001}, {"b", 1}}));
    EXPECT_EQ(etcd_with("{host: 'a:4001', port: 4001}").endpoints, (std::vector<Endpoint>{{"a", 4001}}));
    const StoreConfig store = etcd_with("{url: 'https://u:p@ss@a:4001/v3'}");
    EXPECT_EQ(store.endpoints, (std::vector<Endpoint>{{"a", 4001}}));
    EXPECT_EQ(store.username, "u");
    EXPECT_EQ(store.password, "p@ss");
}

TEST(PatroniSpellings, WhatIsEmptyIsNoSection) {
    const AgentConfig config = member_with(
        "{tags: [], log: '', watchdog: false, postgresql: {callbacks: [], parameters: '', pg_hba: {}}, "
        "bootstrap: {dcs: {slots: [], standby_cluster: '', postgresql: {parameters: []}}}}");
    EXPECT_FALSE(parse_dynamic_config(config.bootstrap.dcs).value().standby_cluster);
    EXPECT_TRUE(parse_agent_config("{scope: c, name: a, etcd: , etcd3: {host: h}, postgresql: {data_dir: d}}",
                                   "patroni.yml", {}));
}

TEST(PatroniSpellings, ValuesHaveSecondNames) {
    const AgentConfig config = member_with(
        "{log: {level: WARN}, watchdog: {mode: require}, bootstrap: {dcs: {synchronous_mode: Quorum, "
        "maximum_lag_on_failover: 2_000_000, postgresql: {parameters: {max_connections: 0x100}}}}}");
    EXPECT_EQ(config.log.level, "WARNING");
    EXPECT_EQ(config.watchdog.mode, WatchdogConfig::Mode::required);
    const DynamicConfig dynamic = parse_dynamic_config(config.bootstrap.dcs).value();
    EXPECT_EQ(dynamic.synchronous_mode, SynchronousMode::quorum);
    EXPECT_EQ(dynamic.maximum_lag_on_failover, 2'000'000);
    EXPECT_EQ(dynamic.parameters.at("max_connections"), "256");
}

TEST(PatroniSpellings, OptionsOfToolsLoseTheirQuotesAndMayBeFalse) {
    const AgentConfig config = member_with(R"({postgresql: {basebackup: {verbose: false, label: "'a b'"}},
                                               bootstrap: {initdb: [{data-checksums: false}]}})");
    EXPECT_EQ(config.postgres.basebackup, std::vector<std::string>{"--label=a b"});
    EXPECT_EQ(config.bootstrap.initdb, std::vector<std::string>{"--no-data-checksums"});
}

TEST(PatroniSpellings, AMethodMayHaveItsSectionInTheDynamicConfiguration) {
    const AgentConfig member = member_with("{postgresql: {create_replica_methods: [copy]}}");
    const auto dynamic =
        parse_dynamic_config(parse_json_object(R"({"postgresql": {"copy": {"command": "cp"}}})").value());
    const auto completed = complete_postgres(member, member.postgres, dynamic.value());
    EXPECT_EQ(completed.value().create_replica_methods.at(0).command, "cp");
}

TEST(PatroniSpellings, LibpqGetsOnlyOptionsThatItKnows) {
    const auto user = member_with("{postgresql: {authentication: {rewind: {pasword: x, sslmode: require}}}}");
    EXPECT_EQ(user.postgres.rewind.options, (std::map<std::string, std::string>{{"sslmode", "require"}}));
}

TEST(PatroniSpellings, VariablesAreReadAsPatroniDoes) {
    EXPECT_EQ(member_with("{}", {{"PATRONI_LOGLEVEL", "ERROR"}}).log.level, "ERROR");
    EXPECT_EQ(etcd_with("{host: a}", {{"PATRONI_ETCD_PORT", "tcp://127.0.0.1:2379"}}).endpoints.size(), 1U);
    const AgentConfig config = member_with("{restapi: {authentication: {username: u, password_file: /none}}}",
                                           {{"PATRONI_RESTAPI_PASSWORD", "p"}});
    EXPECT_EQ(config.restapi.password, "p");
}

TEST(PatroniSpellings, OnlyTheFilesOfADirectoryAreRead) {
    const TempDir directory;
    std::ofstream(directory.file("a.yml")) << to_text(member_with("{}").document);
    std::filesystem::create_directory(directory.file("old.yml"));
    std::filesystem::create_symlink("nowhere", directory.file(".#a.yml"));
    EXPECT_TRUE(load_agent_config(directory.path(), {}));
}

}  // namespace
}  // namespace pgherd
