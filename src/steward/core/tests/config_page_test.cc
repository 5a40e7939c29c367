// docs/reference/agent-config.md has the keys that the readers know (config_keys.h), with the defaults that
// they give, and the variables that set them. REWRITE=1 updates its tables.
#include <gtest/gtest.h>

#include "cluster/patroni/dynamic_config.h"
#include "cluster/patroni/patroni_variables.h"
#include "config_keys.h"

namespace pgherd::steward {
namespace {

using Defaults = std::map<std::string, std::string>;  // by key, as the page shows them

constexpr const char* kRequired = "required";
constexpr const char* kNoDefault = "none";
constexpr std::string_view kDynamic = "bootstrap.dcs.";

template <class Value>
std::string shown(const Value& value) {
    if constexpr (std::is_convertible_v<Value, std::string_view>)
        return std::string_view(value).empty() ? kNoDefault : as_code(value);
    else if constexpr (std::is_arithmetic_v<Value>)
        return as_code(fmt::format("{}", value));
    else {
        EXPECT_TRUE(value.empty()) << "shown() needs an overload for a list or mapping that has a default";
        return kNoDefault;
    }
}
std::string shown(Duration duration) {
    return as_code(fmt::format("{}s", std::chrono::duration<double>(duration).count()));
}
std::string shown(const Endpoint& address) {
    return address.port == 0 || address.host.empty() ? kNoDefault : as_code(to_string(address));
}
std::string shown(const std::optional<int>& number) {
    return number ? shown(*number) : kNoDefault;
}
std::string shown(const std::vector<KubernetesPort>& ports) {
    return as_code(fmt::format("[{{port: {}}}]", ports.at(0).port));
}
std::string shown(SynchronousMode mode) {
    return as_code(mode == SynchronousMode::off ? "off" : mode == SynchronousMode::on ? "on" : "quorum");
}
std::string shown(WatchdogConfig::Mode mode) {
    using enum WatchdogConfig::Mode;
    return as_code(mode == off ? "off" : mode == automatic ? "automatic" : "required");
}

Settings parsed(std::string_view path) {
    return read_settings(file_for(path)).value();
}

Defaults member_defaults() {
    const AgentConfig agent = parsed("").agent;
    const RestApiConfig& rest = agent.restapi;
    return {
        {"scope", kRequired},
        {"name", kRequired},
        {"namespace", shown(agent.namespace_)},
        {"restapi.listen", shown(rest.listen)},
        {"restapi.connect_address", shown(rest.connect_address)},
        {"restapi.certfile", shown(rest.tls.cert_file)},
        {"restapi.keyfile", shown(rest.tls.key_file)},
        {"restapi.keyfile_password", shown(rest.tls.key_password)},
        {"restapi.cafile", shown(rest.tls.ca_file)},
        {"restapi.ciphers", shown(rest.tls.ciphers)},
        {"restapi.accept_http", shown(rest.accept_http)},
        {"restapi.verify_client", shown(rest.verify_client)},
        {"restapi.authentication.username", shown(rest.username)},
        {"restapi.authentication.password", shown(rest.password)},
        {"restapi.authentication.password_file", shown(rest.password_file)},
        {"restapi.allowlist", shown(rest.allowlist)},
        {"restapi.allowlist_include_members", shown(rest.allowlist_include_members)},
        {"restapi.http_extra_headers", shown(rest.http_extra_headers)},
        {"restapi.https_extra_headers", shown(rest.http_extra_headers)},
        {"ctl.cacert", shown(agent.ctl.tls.ca_file)},
        {"ctl.certfile", shown(agent.ctl.tls.cert_file)},
        {"ctl.keyfile", shown(agent.ctl.tls.key_file)},
        {"ctl.keyfile_password", shown(agent.ctl.tls.key_password)},
        {"ctl.insecure", shown(agent.ctl.insecure)},
        {"ctl.verify_host", shown(!agent.ctl.tls.any_host)},
        {"ctl.authentication.username", shown(agent.ctl.username)},
        {"ctl.authentication.password", shown(agent.ctl.password)},
        {"ctl.authentication.password_file", shown(agent.ctl.password_file)},
        {"tags.nofailover", shown(agent.tags.nofailover)},
        {"tags.failover_priority", shown(agent.tags.failover_priority)},
        {"tags.nosync", shown(agent.tags.nosync)},
        {"tags.sync_priority", shown(agent.tags.sync_priority)},
        {"tags.clonefrom", shown(agent.tags.clonefrom)},
        {"tags.noloadbalance", shown(agent.tags.noloadbalance)},
        {"tags.nostream", shown(agent.tags.nostream)},
        {"tags.plain_application_name", shown(agent.tags.plain_application_name)},
        {"tags.replicatefrom", shown(agent.tags.replicatefrom.text())},
        {"watchdog.mode", shown(agent.watchdog.mode)},
        {"watchdog.device", shown(agent.watchdog.device)},
        {"watchdog.safety_margin", shown(agent.watchdog.safety_margin)},
        {"log.level", shown(agent.log.level)},
        {"log.type", shown(agent.log.json ? "json" : "plain")},
        {"log.dir", shown(agent.log.dir)},
    };
}

Defaults store_defaults() {
    const StoreConfig etcd = parsed("etcd3").agent.store;
    const KubernetesConfig kube = parsed("kubernetes").agent.store.kubernetes;
    return {
        {"sqlite.path", kRequired},
        {"etcd", kNoDefault},
        {"consul", kNoDefault},
        {"zookeeper", kNoDefault},
        {"exhibitor", kNoDefault},
        {"raft", kNoDefault},
        {"etcd3.hosts", kNoDefault},
        {"etcd3.host", kNoDefault},
        {"etcd3.url", kNoDefault},
        {"etcd3.srv", kNoDefault},
        {"etcd3.proxy", kNoDefault},
        {"etcd3.port", shown(etcd.endpoints.at(0).port)},
        {"etcd3.protocol", shown(etcd.https ? "https" : "http")},
        {"etcd3.cacert", shown(etcd.tls.ca_file)},
        {"etcd3.cert", shown(etcd.tls.cert_file)},
        {"etcd3.key", shown(etcd.tls.key_file)},
        {"etcd3.key_password", shown(etcd.tls.key_password)},
        {"etcd3.username", shown(etcd.username)},
        {"etcd3.password", shown(etcd.password)},
        {"etcd3.password_file", kNoDefault},
        {"etcd3.compact", shown(etcd.compact)},
        {"kubernetes.namespace", shown(kube.namespace_)},
        {"kubernetes.labels", shown(kube.labels)},
        {"kubernetes.object_labels", shown(kube.object_labels)},
        {"kubernetes.scope_label", shown(kube.scope_label)},
        {"kubernetes.role_label", shown(kube.role_label)},
        {"kubernetes.leader_label_value", shown(kube.leader_label_value)},
        {"kubernetes.follower_label_value", shown(kube.follower_label_value)},
        {"kubernetes.standby_leader_label_value", shown(kube.standby_leader_label_value)},
        {"kubernetes.tmp_role_label", shown(kube.tmp_role_label)},
        {"kubernetes.bootstrap_labels", shown(kube.bootstrap_labels)},
        {"kubernetes.use_endpoints", shown(kube.use_endpoints)},
        {"kubernetes.leases", shown(kube.leases)},
        {"kubernetes.pod_ip", shown(kube.pod_ip)},
        {"kubernetes.ports", shown(kube.ports)},
        {"kubernetes.hosts", shown(kube.hosts)},
        {"kubernetes.bypass_api_service", shown(kube.bypass_api_service)},
        {"kubernetes.retriable_http_codes", shown(kube.retriable_http_codes)},
        {"kubernetes.cacert", shown(kube.cacert)},
        {"kubernetes.kubeconfig", shown(kube.kubeconfig)},
        {"kubernetes.context", shown(kube.context)},
    };
}

Defaults postgres_defaults() {
    const PostgresConfig pg = parsed("").agent.postgres;
    return {
        {"postgresql.listen", shown(Endpoint{pg.listen_hosts.at(0), pg.port})},
        {"postgresql.connect_address", shown(pg.connect_address)},
        {"postgresql.proxy_address", shown(pg.proxy_address)},
        {"postgresql.data_dir", kRequired},
        {"postgresql.config_dir", shown(pg.config_dir)},
        {"postgresql.bin_dir", shown(pg.bin_dir)},
        {"postgresql.bin_name", shown(pg.bin_name)},
        {"postgresql.pgpass", shown(pg.pgpass)},
        {"postgresql.wal_dir", kNoDefault},
        {"postgresql.run_as", shown(pg.run_as)},
        {"postgresql.use_unix_socket", shown(pg.use_unix_socket)},
        {"postgresql.parameters", shown(pg.parameters)},
        {"postgresql.custom_conf", shown(pg.custom_conf)},
        {"postgresql.pg_hba", shown(pg.pg_hba)},
        {"postgresql.pg_ident", shown(pg.pg_ident)},
        {"postgresql.recovery_conf", shown(pg.recovery_conf)},
        {"postgresql.pg_ctl_timeout", shown(pg.pg_ctl_timeout)},
        {"postgresql.before_stop", shown(pg.before_stop)},
        {"postgresql.pre_promote", shown(pg.pre_promote)},
        {"postgresql.create_replica_methods", shown(pg.create_replica_methods)},
        {"postgresql.create_replica_method", kNoDefault},
        {"postgresql.basebackup", shown(pg.basebackup)},
        {"postgresql.rewind", shown(pg.rewind_options)},
        {"postgresql.remove_data_directory_on_rewind_failure",
         shown(pg.remove_data_directory_on_rewind_failure)},
        {"postgresql.remove_data_directory_on_diverged_timelines",
         shown(pg.remove_data_directory_on_diverged_timelines)},
        {"postgresql.callbacks.on_start", shown(pg.callbacks)},
        {"postgresql.callbacks.on_stop", shown(pg.callbacks)},
        {"postgresql.callbacks.on_restart", shown(pg.callbacks)},
        {"postgresql.callbacks.on_reload", shown(pg.callbacks)},
        {"postgresql.callbacks.on_role_change", shown(pg.callbacks)},
    };
}

Defaults user_defaults(const std::string& user, const Credentials& credentials) {
    const std::string prefix = "postgresql.authentication." + user;
    return {{prefix + ".username", shown(credentials.username)},
            {prefix + ".password", shown(credentials.password)},
            {prefix + ".password_file", shown(credentials.password_file)},
            {prefix + ".NAME", shown(credentials.options)}};
}

Defaults method_defaults(const std::string& prefix, const ReplicaMethod& method) {
    return {{prefix + ".command", kRequired},
            {prefix + ".keep_data", shown(method.keep_data)},
            {prefix + ".no_params", shown(method.no_params)},
            {prefix + ".no_leader", shown(method.no_leader)},
            {prefix + ".no_master", kNoDefault},
            {prefix + ".NAME", shown(method.options)}};
}

Defaults bootstrap_defaults() {
    const BootstrapConfig first = parsed("").agent.bootstrap,
                          custom = parsed("bootstrap.METHOD").agent.bootstrap;
    return {
        {"bootstrap.dcs_file", kNoDefault},
        {"bootstrap.initdb", shown(first.initdb)},
        {"bootstrap.method", shown(first.method)},
        {"bootstrap.pg_hba", shown(first.pg_hba)},
        {"bootstrap.post_bootstrap", shown(first.post_bootstrap)},
        {"bootstrap.post_init", kNoDefault},
        {"bootstrap.METHOD.recovery_conf", shown(custom.custom_recovery_conf)},
        {"bootstrap.METHOD.keep_existing_recovery_conf", shown(custom.custom_keep_existing_recovery_conf)},
    };
}

Defaults steward_defaults() {
    const Settings own = parsed("");
    return {
        {"steward.directory", shown(own.directory)},
        {"steward.supervisor_socket", shown(own.supervisor_socket)},
        {"steward.outer_supervisor_socket", shown(own.outer_supervisor_socket)},
        {"steward.service_prefix", shown(own.service_prefix)},
        {"steward.backup_directory", shown(own.backup_directory)},
        {"steward.backup_server", shown(own.backup_server)},
        {"steward.pooler", shown(own.pooler)},
        {"steward.standby_pooler", shown(own.standby_pooler)},
        {"steward.pgbouncer", shown(own.pgbouncer)},
        {"steward.metrics", shown(own.metrics)},
        {"steward.pooler_metrics", shown(own.pooler_metrics)},
        {"steward.tls_cert_file", shown(own.tls_cert_file)},
        {"steward.tls_key_file", shown(own.tls_key_file)},
        {"steward.tls_ca_file", shown(own.tls_ca_file)},
        {"steward.ca_key_file", shown(own.ca_key_file)},
        {"steward.backup_cert_file", shown(own.backup_tls.cert_file)},
        {"steward.backup_key_file", shown(own.backup_tls.key_file)},
        {"steward.backup_ca_file", shown(own.backup_tls.ca_file)},
        {"steward.postgres", shown(own.postgres)},
    };
}

Defaults dynamic_defaults() {
    const auto with = [](std::string_view json) {
        return parse_dynamic_config(parse_json_object(json).value()).value();
    };
    const DynamicConfig all = with("{}");
    const SlotSpec slot = with(R"({"slots": {"a": {}}})").slots.at("a");
    const StandbyClusterSpec remote = with(R"({"standby_cluster": {"host": ""}})").standby_cluster.value();
    return {
        {"ttl", shown(all.ttl)},
        {"loop_wait", shown(all.loop_wait)},
        {"retry_timeout", shown(all.retry_timeout)},
        {"maximum_lag_on_failover", shown(all.maximum_lag_on_failover)},
        {"maximum_lag_on_syncnode", shown(all.maximum_lag_on_syncnode)},
        {"max_timelines_history", shown(all.max_timelines_history)},
        {"check_timeline", shown(all.check_timeline)},
        {"primary_start_timeout", shown(all.primary_start_timeout)},
        {"primary_stop_timeout", shown(all.primary_stop_timeout)},
        {"master_start_timeout", kNoDefault},
        {"master_stop_timeout", kNoDefault},
        {"synchronous_mode", shown(all.synchronous_mode)},
        {"synchronous_mode_strict", shown(all.synchronous_mode_strict)},
        {"synchronous_node_count", shown(all.synchronous_node_count)},
        {"failsafe_mode", shown(all.failsafe_mode)},
        {"member_slots_ttl", shown(all.member_slots_ttl)},
        {"pause", shown(all.pause)},
        {"ignore_slots", shown(all.ignore_slots)},
        {"permanent_slots", kNoDefault},
        {"permanent_replication_slots", kNoDefault},
        {"postgresql.use_pg_rewind", shown(all.use_pg_rewind)},
        {"postgresql.use_slots", shown(all.use_slots)},
        {"postgresql.parameters", shown(all.parameters)},
        {"postgresql.pg_hba", shown(all.pg_hba)},
        {"postgresql.pg_ident", shown(all.pg_ident)},
        {"postgresql.recovery_conf", shown(all.recovery_conf)},
        {"slots.NAME.type", shown(slot.logical ? "logical" : "physical")},
        {"slots.NAME.database", shown(slot.database)},
        {"slots.NAME.plugin", shown(slot.plugin)},
        {"slots.NAME.cluster_type", kNoDefault},
        {"standby_cluster.host", shown(remote.host)},
        {"standby_cluster.port", shown(remote.port)},
        {"standby_cluster.primary_slot_name", shown(remote.primary_slot_name)},
        {"standby_cluster.restore_command", shown(remote.restore_command)},
        {"standby_cluster.archive_cleanup_command", shown(remote.archive_cleanup_command)},
        {"standby_cluster.recovery_min_apply_delay", shown(remote.recovery_min_apply_delay)},
        {"standby_cluster.create_replica_methods", shown(remote.create_replica_methods)},
    };
}

Defaults all_defaults() {
    const PostgresConfig pg = parsed("postgresql.METHOD").agent.postgres;
    Defaults all;
    for (Defaults part :
         {member_defaults(), store_defaults(), postgres_defaults(), bootstrap_defaults(), steward_defaults(),
          user_defaults("superuser", pg.superuser), user_defaults("replication", pg.replication),
          user_defaults("rewind", pg.rewind),
          method_defaults("postgresql.METHOD", pg.create_replica_methods.at(0)),
          method_defaults("bootstrap.METHOD", parsed("bootstrap.METHOD").agent.bootstrap.custom.value())})
        all.merge(part);
    for (const auto& [key, value] : dynamic_defaults()) all[std::string(kDynamic) + key] = value;
    return all;
}

// Sets every variable whose name can be made of one or two names in the source, and sees which keys they set.
ReferencePage::Rows variable_rows(const std::map<std::string, std::string>& types) {
    std::string source =
        to_lower(repository_text("src/cluster/patroni/patroni_variables.cc") + sources_of_readers());
    std::ranges::replace(source, '.', '"');
    std::set<std::string> names;
    for (std::string name : quoted_names(source)) {
        std::ranges::transform(name, name.begin(), [](char c) { return char(std::toupper(c)); });
        names.insert(name.substr(0, name.find_last_not_of('_') + 1));
    }
    Environment environment;
    for (const std::string& first : names) {
        environment["PATRONI_" + first] = "{}";
        for (const std::string& second : names)
            environment[fmt::format("PATRONI_{}_{}", first, second)] = "{}";
    }
    ReferencePage::Rows rows;
    const EnvironmentDocument set = read_environment(environment).value();
    for (const auto& [path, variable] : set.places.places) {
        const std::string section = path.substr(0, path.rfind('.'));
        const bool in_mapping = types.contains(section) && types.at(section) == "mapping";
        const bool read = types.contains(path) && types.at(path) != "unsupported";
        if (read || in_mapping || types.contains(section + ".NAME"))
            rows[as_code(variable)] = {as_code(path)};
    }
    return rows;
}

// A key that is read only beside another one is not found until file_for() sets that other one.
void expect_every_read_is_found(const std::map<std::string, std::string>& types) {
    std::set<std::string> found;
    for (const auto& [path, type] : types) found.insert(path.substr(path.rfind('.') + 1));
    const std::vector<std::string> pieces = split(sources_of_readers(), '"');
    for (std::size_t i = 1; i < pieces.size(); ++i) {
        const std::string call = pieces[i - 1].substr(pieces[i - 1].rfind('.') + 1);
        if (call.starts_with("read") && call.find('(') == call.size() - 1) {
            EXPECT_TRUE(found.contains(pieces[i]))
                << "the key " << pieces[i] << " is read, but was not found";
        }
    }
}

TEST(AgentConfigPage, HasEveryKeyWithItsTypeDefaultAndVariable) {
    Defaults defaults = all_defaults();
    std::set<std::string> expected;
    for (const auto& [key, value] : defaults) expected.insert(key);
    const ConfigKeys keys(expected);
    expect_every_read_is_found(keys.types());

    ReferencePage::Rows local, dynamic;
    for (const auto& [key, type] : keys.types()) {
        EXPECT_EQ(expected.erase(key), 1u) << "add the default of " << key << " to this test";
        if (key.starts_with(kDynamic))
            dynamic[as_code(key.substr(kDynamic.size()))] = {type, defaults[key]};
        else
            local[as_code(key)] = {type, defaults[key]};
    }
    for (const std::string& key : expected) ADD_FAILURE() << "no reader knows " << key << " any more";

    ReferencePage page("docs/reference/agent-config.md");
    page.update("key", local);
    page.update("setting", dynamic);
    page.update("variable", variable_rows(keys.types()));
    page.check();
}

}  // namespace
}  // namespace pgherd::steward
