#include "platform/container/settings.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "cluster/model/wal_dir.h"
#include "cluster/spec/cluster_document.h"
#include "lib/base/text.h"
#include "platform/container/initdb_arguments.h"

namespace pgherd::container {
namespace {

constexpr const char* kData = "/var/lib/postgresql/data";
constexpr const char* kRun = "/run/pgherd";
constexpr const char* kSockets = "/run/postgresql";
constexpr const char* kSecrets = "/etc/pgherd/secrets";
constexpr const char* kConfig = "/etc/pgherd/conf.d";
constexpr const char* kTls = "/etc/pgherd/tls";
constexpr const char* kScripts = "/docker-entrypoint-initdb.d";

class Reader {
  public:
    explicit Reader(const Environment& environment) : environment_(environment) {}

    std::string get(const std::string& name, std::string fallback = {}) const {
        const auto found = environment_.find(name);
        return found == environment_.end() || found->second.empty() ? std::move(fallback) : found->second;
    }
    bool has(std::string_view prefix) const {
        return std::ranges::any_of(environment_, [&](const auto& variable) {
            return variable.first.starts_with(prefix) && !variable.second.empty();
        });
    }

  private:
    const Environment& environment_;
};

bool is_member_name(const std::string& name) {
    return !name.empty() && name.find('/') == std::string::npos;
}

// Chooses where members meet. Without such a place the cluster has this member only.
void choose_store(const Reader& variables, const std::string& data_dir, Settings& settings) {
    if (variables.has("PATRONI_KUBERNETES_")) {
        settings.cluster = spread_cluster_defaults();
        // Whoever enters the container later need not have these variables.
        settings.cluster.store = KubernetesStore{variables.get("PATRONI_KUBERNETES_NAMESPACE"),
                                                 variables.get("PATRONI_KUBERNETES_SCOPE_LABEL")};
        settings.shared = true;
    } else if (variables.has("PATRONI_ETCD3_") || variables.has("PATRONI_ETCD_")) {
        settings.cluster = spread_cluster_defaults();
        settings.cluster.store = StoreOfEnvironment{};
        settings.shared = true;
    } else {
        settings.cluster = local_cluster_defaults();
        settings.cluster.store = SqliteStore{
            variables.get("PATRONI_SQLITE_PATH", data_dir.substr(0, data_dir.rfind('/')) + "/store.db")};
    }
}

// On Kubernetes a Service is called by its name alone, or with its namespace and more behind it.
std::vector<std::string> read_host_names(const Reader& variables) {
    const std::string name_space = variables.get("PATRONI_KUBERNETES_NAMESPACE");
    std::vector<std::string> names;
    for (const std::string& name : split(variables.get("PGHERD_HOST_NAMES"), ' ')) {
        if (name.empty()) continue;
        names.push_back(name);
        if (name_space.empty() || !variables.has("PATRONI_KUBERNETES_POD_IP")) continue;
        for (const char* behind : {"", ".svc", ".svc.cluster.local"})
            names.push_back(fmt::format("{}.{}{}", name, name_space, behind));
    }
    return names;
}

// Outside of Kubernetes, Patroni's variable may give an address in place of the container's name.
std::string choose_listen_host(const Reader& variables, const std::string& host) {
    const std::string address = variables.get("PATRONI_POSTGRESQL_CONNECT_ADDRESS");
    const std::string published = address.substr(0, address.rfind(':'));
    return all_addresses_for(published.contains(':') ? published : host);
}

// What runs beside PostgreSQL. On Kubernetes the manifests say it.
void choose_services(Settings& settings) {
    if (std::holds_alternative<KubernetesStore>(settings.cluster.store)) return;
    ClusterDocument usual;
    usual.care.gateway.enabled = usual.care.pooler.enabled = usual.care.monitoring.enabled = true;
    usual.synchronous = settings.shared ? SynchronousMode::quorum : SynchronousMode::off;
    settings.cluster.dynamic_config = apply_document(usual, settings.cluster.dynamic_config);
}

// Reads what only the first member of a new cluster needs.
Status read_first_start(const Reader& variables, Settings& settings) {
    ClusterSpec& cluster = settings.cluster;
    settings.database = variables.get("POSTGRES_DB", cluster.superuser);
    auto arguments = initdb_arguments(variables.get("POSTGRES_INITDB_ARGS"));
    if (!arguments) return std::unexpected(with_context(arguments.error(), "POSTGRES_INITDB_ARGS"));
    cluster.initdb.insert(cluster.initdb.end(), arguments->begin(), arguments->end());
    return {};
}

Status read_wal_directory(const Reader& variables, MemberSpec& member) {
    member.wal_dir = variables.get("POSTGRES_INITDB_WALDIR");
    if (member.wal_dir.empty() || may_keep_wal(member.wal_dir, member.data_dir)) return {};
    return fail(ErrorCode::invalid,
                fmt::format("POSTGRES_INITDB_WALDIR: expected an absolute path outside PGDATA, got \"{}\"",
                            member.wal_dir));
}

Status read_client_authentication(const Reader& variables, ClusterSpec& cluster) {
    cluster.client_authentication = variables.get("POSTGRES_HOST_AUTH_METHOD");
    constexpr std::array<std::string_view, 4> kMethods{"", "scram-sha-256", "md5", "trust"};
    if (std::ranges::contains(kMethods, cluster.client_authentication)) return {};
    return fail(
        ErrorCode::invalid,
        fmt::format("POSTGRES_HOST_AUTH_METHOD: expected scram-sha-256, md5 or trust, got \"{}\"; for "
                    "others, list postgresql.pg_hba in a file of {}",
                    cluster.client_authentication, kConfig));
}

}  // namespace

const std::vector<std::string> kUsedUp{"POSTGRES_PASSWORD", "POSTGRES_PASSWORD_FILE"};

Result<Settings> read_settings(const Environment& environment, const std::string& host_name) {
    const Reader variables(environment);
    Settings settings;
    MemberSpec& member = settings.member;
    member.data_dir = variables.get("PGDATA", kData);
    while (member.data_dir.size() > 1 && member.data_dir.ends_with('/')) member.data_dir.pop_back();
    if (!member.data_dir.starts_with('/') || member.data_dir.rfind('/') == 0)
        return fail(ErrorCode::invalid,
                    fmt::format("PGDATA: expected a path such as {}, got \"{}\"", kData, member.data_dir));
    choose_store(variables, member.data_dir, settings);
    settings.run_dir = variables.get("PGHERD_RUN", kRun);
    choose_services(settings);
    settings.tls_dir = variables.get("PGHERD_TLS", kTls);
    settings.host_names = read_host_names(variables);
    settings.secrets_dir = variables.get("PGHERD_SECRETS", kSecrets);
    settings.own_config = variables.get("PGHERD_CONFIG", kConfig);
    settings.scripts_dir = variables.get("PGHERD_INIT_SCRIPTS", kScripts);
    settings.password = variables.get("POSTGRES_PASSWORD");
    if (!settings.password.empty() && !variables.get("POSTGRES_PASSWORD_FILE").empty())
        return fail(ErrorCode::invalid,
                    "POSTGRES_PASSWORD and POSTGRES_PASSWORD_FILE are both set; keep one of them");
    ClusterSpec& cluster = settings.cluster;
    cluster.superuser_password.file = variables.get("POSTGRES_PASSWORD_FILE");
    cluster.superuser = variables.get("POSTGRES_USER", cluster.superuser);
    cluster.scope = variables.get("PATRONI_SCOPE", settings.shared ? "" : "pgherd");
    if (cluster.scope.empty())
        return fail(ErrorCode::invalid, "PATRONI_SCOPE is not set; it is the name of the cluster");
    std::string name = variables.get("PATRONI_NAME", host_name);
    if (!is_member_name(name))
        return fail(ErrorCode::invalid,
                    fmt::format("PATRONI_NAME: expected the name of this member, got \"{}\"", name));
    member.name = MemberName(std::move(name));
    member.host = variables.get("PATRONI_KUBERNETES_POD_IP", settings.shared ? host_name : "127.0.0.1");
    member.listen_host = choose_listen_host(variables, member.host);
    member.clone_from = settings.shared;
    member.socket_dir = kSockets;
    member.steward_dir = member.data_dir.substr(0, member.data_dir.rfind('/')) + "/steward";
    member.supervisor_socket = settings.run_dir + "/.pebble.socket";
    use_usual_ports(member);
    // On Kubernetes the gateway has pods of its own, so that it outlives a rolling update of the members.
    if (std::holds_alternative<KubernetesStore>(cluster.store)) member.gateway_port = 0;
    PGHERD_CHECK(read_wal_directory(variables, member));
    PGHERD_CHECK(read_first_start(variables, settings));
    PGHERD_CHECK(read_client_authentication(variables, cluster));
    cluster.rest_username = "pgherd";
    return settings;
}

}  // namespace pgherd::container
