#include "steward/exporter/metrics.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <span>

#include "lib/metrics/exposition.h"

namespace pgherd::exporter {
namespace {

using sql::Table;

constexpr double kMicroseconds = 1e-6;

struct Source {
    std::string_view question;
    std::string_view from;  // a column; of a list, the entry in its first column
    MetricName metric;
    double unit = 1;
};

constexpr std::array kColumns{
    Source{"DATABASES", "pool_size", "pgbouncer_databases_pool_size"},
    Source{"DATABASES", "reserve_pool", "pgbouncer_databases_reserve_pool"},
    Source{"DATABASES", "reserve_pool_size", "pgbouncer_databases_reserve_pool"},  // since 1.24
    Source{"DATABASES", "max_connections", "pgbouncer_databases_max_connections"},
    Source{"DATABASES", "current_connections", "pgbouncer_databases_current_connections"},
    Source{"DATABASES", "paused", "pgbouncer_databases_paused"},
    Source{"DATABASES", "disabled", "pgbouncer_databases_disabled"},
    Source{"POOLS", "cl_active", "pgbouncer_pools_client_active_connections"},
    Source{"POOLS", "cl_waiting", "pgbouncer_pools_client_waiting_connections"},
    Source{"POOLS", "cl_active_cancel_req", "pgbouncer_pools_client_active_cancel_connections"},
    Source{"POOLS", "cl_waiting_cancel_req", "pgbouncer_pools_client_waiting_cancel_connections"},
    Source{"POOLS", "sv_active", "pgbouncer_pools_server_active_connections"},
    Source{"POOLS", "sv_active_cancel", "pgbouncer_pools_server_active_cancel_connections"},
    Source{"POOLS", "sv_being_canceled", "pgbouncer_pools_server_being_canceled_connections"},
    Source{"POOLS", "sv_idle", "pgbouncer_pools_server_idle_connections"},
    Source{"POOLS", "sv_used", "pgbouncer_pools_server_used_connections"},
    Source{"POOLS", "sv_tested", "pgbouncer_pools_server_testing_connections"},
    Source{"POOLS", "sv_login", "pgbouncer_pools_server_login_connections"},
    Source{"POOLS", "maxwait", "pgbouncer_pools_client_maxwait_seconds"},
    Source{"STATS", "total_server_assignment_count", "pgbouncer_stats_server_assignments_total"},
    Source{"STATS", "total_xact_count", "pgbouncer_stats_sql_transactions_pooled_total"},
    Source{"STATS", "total_query_count", "pgbouncer_stats_queries_pooled_total"},
    Source{"STATS", "total_received", "pgbouncer_stats_received_bytes_total"},
    Source{"STATS", "total_sent", "pgbouncer_stats_sent_bytes_total"},
    Source{"STATS", "total_xact_time", "pgbouncer_stats_server_in_transaction_seconds_total", kMicroseconds},
    Source{"STATS", "total_query_time", "pgbouncer_stats_queries_duration_seconds_total", kMicroseconds},
    Source{"STATS", "total_wait_time", "pgbouncer_stats_client_wait_seconds_total", kMicroseconds},
    Source{"STATS", "total_client_parse_count", "pgbouncer_stats_client_parses_total"},
    Source{"STATS", "total_server_parse_count", "pgbouncer_stats_server_parses_total"},
    Source{"STATS", "total_bind_count", "pgbouncer_stats_binds_total"},
};

constexpr std::array kEntries{
    Source{"CONFIG", "max_client_conn", "pgbouncer_config_max_client_connections"},
    Source{"CONFIG", "max_user_connections", "pgbouncer_config_max_user_connections"},
    Source{"LISTS", "databases", "pgbouncer_databases"},
    Source{"LISTS", "users", "pgbouncer_users"},
    Source{"LISTS", "pools", "pgbouncer_pools"},
    Source{"LISTS", "free_clients", "pgbouncer_free_clients"},
    Source{"LISTS", "used_clients", "pgbouncer_used_clients"},
    Source{"LISTS", "login_clients", "pgbouncer_login_clients"},
    Source{"LISTS", "free_servers", "pgbouncer_free_servers"},
    Source{"LISTS", "used_servers", "pgbouncer_used_servers"},
    Source{"LISTS", "dns_names", "pgbouncer_cached_dns_names"},
    Source{"LISTS", "dns_zones", "pgbouncer_cached_dns_zones"},
    Source{"LISTS", "dns_queries", "pgbouncer_in_flight_dns_queries"},
};

constexpr std::array<std::string_view, 6> kDatabaseLabels{"name",     "host",       "port",
                                                          "database", "force_user", "pool_mode"};
constexpr std::array<std::string_view, 2> kPoolLabels{"database", "user"};
constexpr std::array<std::string_view, 1> kStatLabels{"database"};

// The columns that tell one row from the others.
std::span<const std::string_view> labels_of(std::string_view question) {
    if (question == "DATABASES") return kDatabaseLabels;
    if (question == "POOLS") return kPoolLabels;
    return kStatLabels;
}

void add_row(Exposition& out, const Source& source, const Table& table, std::size_t row) {
    const auto value = finite_number(table.at(row, source.from));
    if (!value) return;
    std::vector<std::string> texts;
    for (const std::string_view column : labels_of(source.question)) texts.push_back(table.at(row, column));
    Exposition::Labels labels;
    for (std::size_t i = 0; i < texts.size(); ++i)
        labels.emplace_back(labels_of(source.question)[i], texts[i]);
    out.sample(*value * source.unit, labels);
}

void add_columns(Exposition& out, const Answers& answers) {
    for (const Source& source : kColumns) {
        const auto found = answers.find(source.question);
        if (found == answers.end()) continue;
        const Table& table = found->second;
        if (!std::ranges::contains(table.columns, source.from)) continue;
        out.family(source.metric);
        for (std::size_t row = 0; row < table.rows.size(); ++row) add_row(out, source, table, row);
    }
}

void add_entries(Exposition& out, const Answers& answers) {
    for (const Source& source : kEntries) {
        const auto found = answers.find(source.question);
        if (found == answers.end()) continue;
        for (const auto& row : found->second.rows) {
            if (row.size() < 2 || row[0] != source.from) continue;
            const auto value = finite_number(row[1].value_or(""));
            if (!value) continue;
            out.family(source.metric);
            out.sample(*value);
        }
    }
}

void add_up(Exposition& out, bool up) {
    out.flag("pgbouncer_up", up);
}

}  // namespace

std::optional<double> finite_number(const std::string& text) {
    char* end = nullptr;
    const double value = std::strtod(text.c_str(), &end);
    if (text.empty() || *end != '\0' || !std::isfinite(value)) return std::nullopt;
    return value;
}

const std::vector<std::string> kQuestions{"VERSION", "CONFIG", "LISTS", "DATABASES", "POOLS", "STATS"};

std::string metrics_text(const Answers& answers) {
    Exposition out;
    add_up(out, true);
    if (const auto version = answers.find("VERSION"); version != answers.end()) {
        out.family("pgbouncer_version_info");
        const std::string text = version->second.at(0, "version");
        out.sample(1, {{"version", text}});
    }
    add_entries(out, answers);
    add_columns(out, answers);
    return out.take();
}

std::string down_text() {
    Exposition out;
    add_up(out, false);
    return out.take();
}

}  // namespace pgherd::exporter
