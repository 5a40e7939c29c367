#include "cluster/patroni/known_keys.h"

#include <algorithm>
#include <array>

namespace pgherd {
namespace {

constexpr KnownSection kLogin{
    "postgresql.authentication.*",
    "username password password_file sslmode sslcert sslkey sslpassword sslrootcert sslcrl sslcrldir "
    "sslnegotiation sslcertmode sslcompression sslsni sslkeylogfile ssl_min_protocol_version "
    "ssl_max_protocol_version requiressl gssencmode gsslib gssdelegation krbsrvname channel_binding "
    "require_auth requirepeer host hostaddr port dbname user passfile service connect_timeout "
    "client_encoding options application_name fallback_application_name keepalives keepalives_idle "
    "keepalives_interval keepalives_count tcp_user_timeout replication target_session_attrs "
    "load_balance_hosts min_protocol_version max_protocol_version scram_client_key scram_server_key "
    "oauth_issuer oauth_client_id oauth_client_secret oauth_scope"};

constexpr std::string_view kEtcdKeys =
    "hosts host port url protocol cacert cert key key_password username password password_file compact srv "
    "srv_suffix proxy use_proxies";
constexpr std::string_view kRestLoginKeys = "username password password_file";
constexpr std::string_view kCallbackKeys = "on_start on_stop on_restart on_reload on_role_change";
constexpr std::string_view kSlotKeys = "type database plugin cluster_type failover";

constexpr auto kKnownSections = std::to_array<KnownSection>({
    {"",
     "name scope namespace postgresql restapi bootstrap etcd3 etcd kubernetes sqlite tags log ctl watchdog "
     "steward consul zookeeper exhibitor raft citus thread_pool_size thread_stack_size"},
    {"sqlite", "path"},
    {"etcd3", kEtcdKeys},
    {"etcd", kEtcdKeys},
    {"kubernetes",
     "namespace labels object_labels scope_label role_label leader_label_value follower_label_value "
     "standby_leader_label_value tmp_role_label bootstrap_labels use_endpoints pod_ip ports leases hosts "
     "bypass_api_service retriable_http_codes cacert kubeconfig context"},
    {"restapi",
     "listen connect_address authentication allowlist allowlist_include_members certfile keyfile "
     "keyfile_password cafile verify_client ciphers accept_http http_extra_headers https_extra_headers "
     "request_queue_size server_tokens thread_pool_size"},
    {"restapi.authentication", kRestLoginKeys},
    {"ctl", "authentication cacert certfile keyfile keyfile_password insecure verify_host"},
    {"ctl.authentication", kRestLoginKeys},
    {"postgresql",
     "listen connect_address proxy_address data_dir wal_dir config_dir bin_dir bin_name pgpass run_as "
     "use_unix_socket use_unix_socket_repl authentication parameters custom_conf pg_hba pg_ident "
     "recovery_conf pg_ctl_timeout callbacks before_stop pre_promote create_replica_methods "
     "create_replica_method basebackup rewind use_pg_rewind use_slots "
     "remove_data_directory_on_rewind_failure remove_data_directory_on_diverged_timelines database name "
     "scope"},
    {"postgresql.authentication", "superuser replication rewind"},
    kLogin,
    {"postgresql.callbacks", kCallbackKeys},
    {"postgresql.bin_name", "postgres initdb pg_basebackup pg_controldata pg_rewind pg_ctl pg_isready"},
    {"bootstrap", "dcs dcs_file initdb method pg_hba post_bootstrap post_init users"},
    {"bootstrap.dcs",
     "ttl loop_wait retry_timeout pause failsafe_mode synchronous_mode synchronous_mode_strict "
     "synchronous_node_count maximum_lag_on_failover maximum_lag_on_syncnode check_timeline "
     "max_timelines_history primary_start_timeout primary_stop_timeout master_start_timeout "
     "master_stop_timeout postgresql standby_cluster slots permanent_slots permanent_replication_slots "
     "ignore_slots member_slots_ttl pgherd former_users",
     true},
    {"bootstrap.dcs.postgresql",
     "parameters pg_hba pg_ident recovery_conf use_pg_rewind use_slots bin_dir bin_name run_as "
     "use_unix_socket use_unix_socket_repl custom_conf pg_ctl_timeout callbacks before_stop pre_promote "
     "create_replica_methods create_replica_method basebackup rewind remove_data_directory_on_rewind_failure "
     "remove_data_directory_on_diverged_timelines"},
    {"bootstrap.dcs.postgresql.callbacks", kCallbackKeys},
    {"bootstrap.dcs.slots.*", kSlotKeys},
    {"bootstrap.dcs.permanent_slots.*", kSlotKeys},
    {"bootstrap.dcs.permanent_replication_slots.*", kSlotKeys},
    {"bootstrap.dcs.ignore_slots.*", "name type database plugin"},
    {"bootstrap.dcs.standby_cluster",
     "host port primary_slot_name restore_command archive_cleanup_command recovery_min_apply_delay "
     "create_replica_methods"},
    {"kubernetes.ports.*", "name port protocol"},
    {"tags",
     "nofailover failover_priority nosync sync_priority clonefrom noloadbalance nostream replicatefrom "
     "plain_application_name",
     true},
    {"watchdog", "mode device safety_margin driver"},
    {"log",
     "level type dir traceback_level format dateformat static_fields max_queue_size mode file_num file_size "
     "loggers deduplicate_heartbeat_logs"},
    {"steward",
     "directory supervisor_socket outer_supervisor_socket service_prefix pooler standby_pooler pgbouncer "
     "metrics pooler_metrics tls_cert_file tls_key_file tls_ca_file ca_key_file backup_directory "
     "backup_server backup_cert_file backup_key_file backup_ca_file postgres"},
});

}  // namespace

std::vector<std::string_view> KnownSection::names() const {
    std::vector<std::string_view> result;
    for (std::string_view rest = keys; !rest.empty();
         rest.remove_prefix(std::min(result.back().size() + 1, rest.size())))
        result.push_back(rest.substr(0, rest.find(' ')));
    return result;
}

bool KnownSection::has(std::string_view key) const {
    const auto all = names();
    return std::ranges::find(all, key) != all.end();
}

std::span<const KnownSection> known_sections() {
    return kKnownSections;
}

const KnownSection* known_section(std::string_view path) {
    const std::string_view around = path.substr(0, std::min(path.find_last_of(".["), path.size()));
    for (const KnownSection& section : kKnownSections)
        if (section.path == path || (section.path.ends_with(".*") && around != path &&
                                     section.path.substr(0, section.path.size() - 2) == around))
            return &section;
    return nullptr;
}

bool is_libpq_option(std::string_view name) {
    return name != "username" && name != "password_file" && kLogin.has(name);
}

}  // namespace pgherd
