#include "cluster/spec/pooler_settings.h"

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "lib/base/spelling.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

// The settings of PgBouncer 1.26.
constexpr std::string_view kPgbouncerSettings =
    "admin_users application_name_add_host auth_dbname auth_file auth_hba_file auth_ident_file "
    "auth_ldap_options auth_query auth_type auth_user autodb_idle_timeout cancel_wait_timeout "
    "client_idle_timeout client_login_timeout client_tls13_ciphers client_tls_ca_file client_tls_cert_file "
    "client_tls_ciphers client_tls_dheparams client_tls_ecdhcurve client_tls_key_file client_tls_protocols "
    "client_tls_sslmode conffile default_pool_size disable_pqexec dns_max_ttl dns_nxdomain_ttl "
    "dns_zone_check_period idle_transaction_timeout ignore_startup_parameters job_name listen_addr "
    "listen_backlog listen_port log_connections log_disconnections log_pooler_errors log_stats logfile "
    "login_notify_message max_client_conn max_db_client_connections max_db_connections max_packet_size "
    "max_prepared_statements max_user_client_connections max_user_connections min_pool_size peer_id pidfile "
    "pkt_buf pool_idle_timeout pool_mode query_timeout query_wait_notify query_wait_timeout "
    "reserve_pool_size reserve_pool_timeout resolv_conf sbuf_loopcnt scram_iterations server_check_delay "
    "server_check_query server_connect_timeout server_fast_close server_idle_timeout server_lifetime "
    "server_login_retry server_reset_query server_reset_query_always server_round_robin "
    "server_tls13_ciphers server_tls_ca_file server_tls_cert_file server_tls_ciphers server_tls_key_file "
    "server_tls_protocols server_tls_sslmode service_name so_reuseport stats_period stats_users "
    "suspend_timeout syslog syslog_facility syslog_ident tcp_defer_accept tcp_keepalive tcp_keepcnt "
    "tcp_keepidle tcp_keepintvl tcp_socket_buffer tcp_user_timeout track_extra_parameters "
    "transaction_timeout unix_socket_dir unix_socket_group unix_socket_mode user verbose";

// With another value the steward would not find PgBouncer, or PgBouncer would not find its users.
constexpr std::array<std::string_view, 6> kSetByTheSteward{"auth_file", "conffile",        "listen_port",
                                                           "pidfile",   "unix_socket_dir", "user"};

}  // namespace

std::string pooler_setting_mistake(std::string_view name, std::string_view value) {
    const auto in_names = [](char c) { return (c >= 'a' && c <= 'z') || is_digit(c) || c == '_'; };
    if (name.empty() || !std::ranges::all_of(name, in_names))
        return "expected the name of a PgBouncer setting, which consists of lowercase letters, digits and _";
    if (std::ranges::contains(kSetByTheSteward, name)) return "pgherd manages this setting itself; remove it";
    if (std::ranges::any_of(value, [](unsigned char c) { return c < ' ' && c != '\t'; }))
        return "expected one line without control characters";
    return "";
}

void check_pooler_settings(const PoolerWish& pooler, const Section& settings) {
    static const std::vector<std::string> words = split(kPgbouncerSettings, ' ');
    static const std::vector<std::string_view> known(words.begin(), words.end());
    for (const auto& [name, value] : pooler.settings) {
        const std::string_view meant = !std::ranges::contains(known, name) ? nearest_word(name, known) : "";
        if (!meant.empty())
            settings.mistake(name, fmt::format("PgBouncer has no such setting; did you mean \"{}\"?", meant));
        else if (const std::string mistake = pooler_setting_mistake(name, value); !mistake.empty())
            settings.mistake(name, mistake);
    }
}

}  // namespace pgherd
