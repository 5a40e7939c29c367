// The agent's file in the order in which a person would look for things: who, where the state lives, how
// others reach it, Postgres, and what the very first member does.
#include "cluster/patroni/agent_config.h"
#include "cluster/spec/default_hba.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "platform/member/render.h"
#include "platform/member/tls_settings.h"

namespace pgherd {
namespace {

constexpr const char* kReplicationUser = "replicator";

void put(JsonObject& object, const char* key, const std::string& text) {
    if (!text.empty()) object[key] = text;
}

void put_all(JsonObject& object, const JsonObject& more) {
    for (const auto& [key, value] : more) object[key] = value;
}

void put_store(JsonObject& document, const SqliteStore& store) {
    document["sqlite"] = JsonObject{{"path", store.path}};
}

void put_store(JsonObject& document, const EtcdStore& store) {
    JsonObject etcd;
    boost::json::array hosts;
    for (const Endpoint& endpoint : store.endpoints) hosts.emplace_back(to_string(endpoint));
    if (store.hosts_file.empty()) etcd["hosts"] = std::move(hosts);
    put(etcd, "hosts_file", store.hosts_file);
    if (store.https) etcd["protocol"] = "https";
    put(etcd, "cacert", store.tls.ca_file);
    put(etcd, "cert", store.tls.cert_file);
    put(etcd, "key", store.tls.key_file);
    put(etcd, "key_password", store.tls.key_password);
    put(etcd, "username", store.username);
    put(etcd, "password", store.password);
    put(etcd, "password_file", store.password_file);
    document["etcd3"] = std::move(etcd);
}

void put_store(JsonObject& document, const KubernetesStore& store) {
    JsonObject kubernetes;
    put(kubernetes, "namespace", store.namespace_);
    put(kubernetes, "scope_label", store.scope_label);
    document["kubernetes"] = std::move(kubernetes);
}

void put_store(JsonObject&, const StoreOfEnvironment&) {}

JsonObject login(const std::string& name, const Password& password) {
    JsonObject object{{"username", name}};
    put(object, "password", password.text);
    put(object, "password_file", password.file);
    return object;
}

JsonObject authentication(const ClusterSpec& cluster, const TlsSettings& tls) {
    JsonObject users;
    users["superuser"] = login(cluster.superuser, cluster.superuser_password);
    users["replication"] = login(kReplicationUser, cluster.replication_password);
    if (!cluster.rewind_password.empty()) users["rewind"] = login("rewind", cluster.rewind_password);
    for (auto& [name, user] : users) put_all(user.get_object(), tls.login);
    return users;
}

JsonObject parameters(const MemberSpec& member, const TlsSettings& tls) {
    JsonObject object;
    put(object, "unix_socket_directories", member.socket_dir);
    put_all(object, tls.parameters);
    return object;
}

boost::json::array hba_lines(const ClusterSpec& cluster) {
    const auto lines = default_hba({.superuser = quote_identifier(cluster.superuser),
                                    .replication_user = kReplicationUser,
                                    .client_method = cluster.client_authentication});
    return boost::json::array(lines.begin(), lines.end());
}

std::string listen_address(const MemberSpec& member, std::uint16_t port) {
    return to_string(Endpoint{member.listen_host.empty() ? member.host : member.listen_host, port});
}

JsonObject postgresql(const ClusterSpec& cluster, const MemberSpec& member, const TlsSettings& tls) {
    JsonObject object{{"listen", listen_address(member, member.postgres_port)},
                      {"connect_address", to_string(Endpoint{member.host, member.postgres_port})},
                      {"data_dir", member.data_dir}};
    // Others learn from it that a pooler is here, which wants to know of a switchover beforehand.
    if (member.pooler_port) object["proxy_address"] = to_string(Endpoint{member.host, member.pooler_port});
    put(object, "wal_dir", member.wal_dir);
    put(object, "bin_dir", member.bin_dir);
    put(object, "run_as", member.run_as);
    object["authentication"] = authentication(cluster, tls);
    if (!cluster.client_authentication.empty()) {
        object["pg_hba"] = hba_lines(cluster);
        object["use_unix_socket"] = true;
    }
    if (JsonObject local = parameters(member, tls); !local.empty()) object["parameters"] = std::move(local);
    return object;
}

JsonObject steward(const ClusterSpec& cluster, const MemberSpec& member, const TlsSettings& tls) {
    JsonObject object{{"directory", member.steward_dir}};
    if (cluster.postgres) object["postgres"] = cluster.postgres;
    put(object, "supervisor_socket", member.supervisor_socket);
    put(object, "service_prefix", member.service_prefix);
    put(object, "backup_directory", member.backup_dir);
    const auto listen = [&](const char* key, int port) {
        object[key] = listen_address(member, static_cast<std::uint16_t>(port));
    };
    if (member.gateway_port) {
        listen("gateway", member.gateway_port);
        listen("standby_gateway", member.gateway_port + 1);
    }
    if (member.pooler_port) {
        listen("pooler", member.pooler_port);
        listen("standby_pooler", member.pooler_port + 1);
    }
    if (member.backup_port) listen("backup_server", member.backup_port);
    // pgBackRest listens on one address, and takes "*" for IPv4.
    if (member.backup_port && member.listen_host == "*")
        object["backup_server"] = to_string(Endpoint{"::", member.backup_port});
    if (member.metrics_port) {
        listen("metrics", member.metrics_port);
        listen("pooler_metrics",
               member.pooler_metrics_port ? member.pooler_metrics_port : member.metrics_port + 1);
    }
    put_all(object, tls.steward);
    put(object, "backup_cert_file", member.backup_tls.cert_file);
    put(object, "backup_key_file", member.backup_tls.key_file);
    put(object, "backup_ca_file", member.backup_tls.ca_file);
    put(object, "ca_key_file", member.ca_key_file);
    put(object, "machines_report", member.machines_report);
    return object;
}

// "--data-checksums" is written "data-checksums" in the file, "--encoding=UTF8" "encoding: UTF8".
boost::json::array initdb_options(const std::vector<std::string>& arguments) {
    boost::json::array options;
    for (std::string_view argument : arguments) {
        if (argument.starts_with("--")) argument.remove_prefix(2);
        auto equals = argument.find('=');
        if (equals == std::string_view::npos)
            options.emplace_back(argument);
        else
            options.push_back(JsonObject{{argument.substr(0, equals), argument.substr(equals + 1)}});
    }
    return options;
}

}  // namespace

std::string render_agent_yaml(const ClusterSpec& cluster, const MemberSpec& member) {
    TlsSettings tls = tls_settings(member.tls, member.certificate_has_host);
    if (member.postgres_has_certificate) tls.parameters = JsonObject{{"ssl", "on"}};
    if (!cluster.verifies_servers) tls.login = JsonObject{{"sslmode", "require"}};
    JsonObject document{
        {"scope", cluster.scope}, {"namespace", cluster.namespace_}, {"name", member.name.text()}};
    std::visit([&](const auto& store) { put_store(document, store); }, cluster.store);
    JsonObject restapi{{"listen", listen_address(member, member.rest_port)},
                       {"connect_address", to_string(Endpoint{member.host, member.rest_port})}};
    // Members go over to TLS, or leave it, one after the other. Health checks may stay as they are.
    restapi["accept_http"] = true;
    put_all(restapi, tls.restapi);
    if (!cluster.rest_username.empty())
        restapi["authentication"] = login(cluster.rest_username, cluster.rest_password);
    document["restapi"] = std::move(restapi);
    if (!tls.ctl.empty()) document["ctl"] = tls.ctl;
    if (member.clone_from) document["tags"] = JsonObject{{"clonefrom", true}};
    if (!member.log_dir.empty()) document["log"] = JsonObject{{"dir", member.log_dir}};
    document["postgresql"] = postgresql(cluster, member, tls);
    if (!member.steward_dir.empty()) document["steward"] = steward(cluster, member, tls);
    JsonObject bootstrap{{"dcs", cluster.dynamic_config}};
    put(bootstrap, "dcs_file", cluster.dynamic_config_file);
    if (!cluster.initdb.empty()) bootstrap["initdb"] = initdb_options(cluster.initdb);
    put(bootstrap, "post_bootstrap", cluster.post_bootstrap);
    if (cluster.may_bootstrap) document["bootstrap"] = std::move(bootstrap);
    return to_yaml(document);
}

}  // namespace pgherd
