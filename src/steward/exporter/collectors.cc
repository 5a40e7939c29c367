#include "steward/exporter/collectors.h"

#include <algorithm>
#include <array>

#include "lib/base/text.h"
#include "steward/exporter/metrics.h"

namespace pgherd::exporter {
namespace {

// Sessions have search_path = pg_catalog. No statement takes a lock on a user's table.
constexpr std::array kServerCollectors{
    Collector{
        .name = "static",
        .prefix = "pg",
        .about = "PostgreSQL version",
        .labels = "server short_version version",
        .gauges = "*",
        .sql = R"(SELECT version(), format('%s.%s.0', n / 10000, n % 10000) AS short_version, 1 AS static
  FROM (SELECT current_setting('server_version_num')::int) AS v(n))"},
    Collector{.name = "postmaster",
              .prefix = "pg_postmaster",
              .about = "Time at which PostgreSQL was started",
              .labels = "server",
              .gauges = "*",
              .sql = "SELECT extract(epoch FROM pg_postmaster_start_time()) AS start_time_seconds"},
    Collector{.name = "replication",
              .prefix = "pg_replication",
              .about = "Age of the last replayed commit on a standby that has WAL left to replay",
              .labels = "server",
              .gauges = "*",
              .sql = R"(SELECT CASE WHEN NOT pg_is_in_recovery()
  OR pg_last_wal_receive_lsn() IS NOT DISTINCT FROM pg_last_wal_replay_lsn() THEN 0
  ELSE greatest(0, extract(epoch FROM now() - pg_last_xact_replay_timestamp())) END AS lag_seconds)"},
    Collector{.name = "replication_slots",
              .prefix = "pg_replication_slots",
              .about = "Whether a slot is active, and how many bytes of WAL it retains",
              .labels = "database server slot_name",
              .gauges = "*",
              .sql = R"(SELECT slot_name, database, active::int, CASE WHEN pg_is_in_recovery()
  THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) ELSE pg_current_wal_lsn() END
  - restart_lsn AS pg_wal_lsn_diff FROM pg_replication_slots)"},
    Collector{
        .name = "stat_replication",
        .prefix = "pg_stat_replication",
        .about = "Current WAL position, each standby's replay lag in bytes, and the time of its last reply",
        .labels = "application_name client_addr server slot_name state",
        .gauges = "*",
        .sql =
            R"(SELECT application_name, client_addr, state, coalesce(slot_name::text, pid::text) AS slot_name,
  here - '0/0' AS pg_current_wal_lsn_bytes, here - replay_lsn AS pg_wal_lsn_diff, extract(epoch FROM reply_time) AS reply_time
  FROM pg_stat_replication LEFT JOIN pg_replication_slots ON active_pid = pid, (SELECT CASE WHEN pg_is_in_recovery()
  THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) ELSE pg_current_wal_lsn() END) AS wal(here))"},
    Collector{
        .name = "archiver",
        .prefix = "pg_stat_archiver",
        .about = "From the view pg_stat_archiver",
        .labels = "server",
        .gauges = "last_archive_age",
        .sql =
            R"(SELECT archived_count, failed_count, extract(epoch FROM now() - last_archived_time) AS last_archive_age
  FROM pg_stat_archiver)"},
    Collector{
        .name = "bgwriter",
        .prefix = "pg_stat_bgwriter",
        .about = "Checkpoints and written buffers",
        .labels = "server",
        .gauges = "",
        .sql =
            R"(SELECT checkpoints_timed AS checkpoints_timed_total, checkpoints_req AS checkpoints_req_total,
  checkpoint_write_time AS checkpoint_write_time_total, checkpoint_sync_time AS checkpoint_sync_time_total,
  buffers_checkpoint AS buffers_checkpoint_total, buffers_clean AS buffers_clean_total, maxwritten_clean AS maxwritten_clean_total,
  buffers_backend AS buffers_backend_total, buffers_backend_fsync AS buffers_backend_fsync_total,
  buffers_alloc AS buffers_alloc_total, extract(epoch FROM stats_reset) AS stats_reset_total FROM pg_stat_bgwriter)",
        .until = 16},
    Collector{.name = "bgwriter",
              .prefix = "pg_stat_bgwriter",
              .about = "Checkpoints and written buffers",
              .labels = "server",
              .gauges = "",
              .sql = R"(SELECT num_timed AS checkpoints_timed_total, num_requested AS checkpoints_req_total,
  write_time AS checkpoint_write_time_total, sync_time AS checkpoint_sync_time_total,
  buffers_written AS buffers_checkpoint_total, buffers_clean AS buffers_clean_total, maxwritten_clean AS maxwritten_clean_total,
  io.writes AS buffers_backend_total, io.fsyncs AS buffers_backend_fsync_total,
  buffers_alloc AS buffers_alloc_total, extract(epoch FROM b.stats_reset) AS stats_reset_total
  FROM pg_stat_bgwriter b, pg_stat_checkpointer, (SELECT sum(writes + coalesce(extends, 0)), sum(fsyncs) FROM pg_stat_io
  WHERE object = 'relation' AND backend_type NOT IN ('checkpointer', 'background writer')) AS io(writes, fsyncs))",
              .since = 17},
    Collector{.name = "stat_database",
              .prefix = "pg_stat_database",
              .about = "From the view pg_stat_database",
              .labels = "datid datname server",
              .gauges = "checksum_last_failure numbackends",
              .sql = R"(SELECT *, extract(epoch FROM checksum_last_failure) AS checksum_last_failure,
  extract(epoch FROM stats_reset) AS stats_reset FROM pg_stat_database)"},
    Collector{.name = "conflicts",
              .prefix = "pg_stat_database_conflicts",
              .about = "Queries cancelled on a standby by recovery conflicts",
              .labels = "datid datname server",
              .gauges = "",
              .sql = "SELECT * FROM pg_stat_database_conflicts"},
    Collector{
        .name = "activity",
        .prefix = "pg_stat_activity",
        .about = "Number of sessions in this state, and the duration of their longest transaction in seconds",
        .labels = "datname server state",
        .gauges = "*",
        .sql =
            R"(SELECT d.datname, state, coalesce(a.count, 0) AS count, coalesce(a.longest, 0) AS max_tx_duration
  FROM pg_database d CROSS JOIN unnest(ARRAY['active', 'idle', 'idle in transaction', 'idle in transaction (aborted)',
  'fastpath function call', 'disabled']) AS state LEFT JOIN (SELECT datid AS oid, state, count(*),
  max(extract(epoch FROM now() - xact_start)) AS longest FROM pg_stat_activity GROUP BY 1, 2) a USING (oid, state))"},
    Collector{.name = "locks",
              .prefix = "pg_locks",
              .about = "Locks held or awaited",
              .labels = "datname mode server",
              .gauges = "*",
              .sql = R"(SELECT datname, mode, coalesce(l.count, 0) AS count
  FROM pg_database CROSS JOIN unnest(ARRAY['accesssharelock', 'rowsharelock', 'rowexclusivelock', 'shareupdateexclusivelock',
  'sharelock', 'sharerowexclusivelock', 'exclusivelock', 'accessexclusivelock', 'sireadlock']) AS mode
  LEFT JOIN (SELECT database AS oid, lower(mode COLLATE "C") AS mode, count(*) FROM pg_locks GROUP BY 1, 2) l USING (oid, mode))"},
    Collector{
        .name = "wraparound",
        .prefix = "pg_database",
        .about =
            "Age of the oldest transaction ID or multixact ID. VACUUM must run before it reaches two billion",
        .labels = "datname server",
        .gauges = "*",
        .sql = R"(SELECT datname, age(datfrozenxid) AS wraparound_age_datfrozenxid_transactions,
  mxid_age(datminmxid) AS multixact_age FROM pg_database WHERE datallowconn)"},
    Collector{.name = "database",
              .prefix = "pg_database",
              .about = "Disk space used by a database",
              .labels = "datname server",
              .gauges = "*",
              .sql = "SELECT datname, pg_database_size(oid) AS size_bytes FROM pg_database",
              .optional = true},
    // One statement with bytes that cannot be converted makes the texts of all unreadable.
    Collector{
        .name = kStatementsCollector,
        .prefix = "pg_stat_statements",
        .about = "Statistics of the 50 queries with the highest total time",
        .labels = "datname query queryid server",
        .gauges = "",
        .sql =
            R"(SELECT datname, queryid, regexp_replace(left(query, 100), '[^[:print:]]+', ' ', 'g') AS query,
  sum(calls) AS calls, sum(total_exec_time) / 1000 AS seconds, sum(rows) AS rows
  FROM {}.pg_stat_statements(true) JOIN pg_database d ON d.oid = dbid
  WHERE query ~* '^[[:space:]]*(select|insert|update|delete|merge|with)[[:space:]]' GROUP BY 1, 2, 3 ORDER BY 5 DESC LIMIT 50)",
        .fallback =
            R"(SELECT datname, queryid, '' AS query, sum(calls) AS calls, sum(total_exec_time) / 1000 AS seconds,
  sum(rows) AS rows FROM {}.pg_stat_statements(false) JOIN pg_database d ON d.oid = dbid GROUP BY 1, 2 ORDER BY 5 DESC LIMIT 50)",
        .optional = true},
};

// A new session plans this much faster than the view pg_stat_user_tables. It has no join, so an owner's
// planner settings cannot make it slow.
constexpr Collector kTablesCollector{
    .name = "tables",
    .prefix = "pg_stat_user_tables",
    .about = "From the view pg_stat_user_tables, for the 200 largest tables of a database",
    .labels = "datname relname schemaname server",
    .gauges = "*",
    .sql = R"(SELECT (SELECT nspname FROM pg_namespace n WHERE n.oid = relnamespace) AS schemaname, relname,
  pg_stat_get_live_tuples(oid) AS n_live_tup, pg_stat_get_dead_tuples(oid) AS n_dead_tup,
  coalesce(extract(epoch FROM pg_stat_get_last_vacuum_time(oid)), 0) AS last_vacuum,
  coalesce(extract(epoch FROM pg_stat_get_last_autovacuum_time(oid)), 0) AS last_autovacuum,
  coalesce(extract(epoch FROM pg_stat_get_last_analyze_time(oid)), 0) AS last_analyze,
  coalesce(extract(epoch FROM pg_stat_get_last_autoanalyze_time(oid)), 0) AS last_autoanalyze
  FROM (SELECT oid, relnamespace, relname FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'm', 'p')
  ORDER BY pg_stat_get_live_tuples(oid) + pg_stat_get_dead_tuples(oid) DESC, oid LIMIT 200) c)",
    .optional = true};

bool is_among(const std::vector<std::string>& words, const std::string& word) {
    return std::ranges::contains(words, word);
}

Exposition::Labels row_labels(const std::vector<std::string>& names, const Rows& part, std::size_t row) {
    const std::vector<std::string>& columns = part.table->columns;
    Exposition::Labels labels;
    for (const std::string& name : names) {
        std::string_view value;
        if (const auto column = std::ranges::find(columns, name); column != columns.end()) {
            if (const auto& cell = part.table->rows[row][std::size_t(column - columns.begin())])
                value = *cell;
        }
        for (const auto& [given, text] : part.labels)
            if (given == name) value = text;
        labels.emplace_back(name, value);
    }
    return labels;
}

}  // namespace

std::vector<const Collector*> server_collectors(int major) {
    std::vector<const Collector*> found;
    for (const Collector& collector : kServerCollectors)
        if (collector.since <= major && major <= collector.until) found.push_back(&collector);
    return found;
}

const Collector& tables_collector() {
    return kTablesCollector;
}

void add_figures(Exposition& out, const Collector& collector, std::span<const Rows> parts) {
    std::vector<std::string> names = split(collector.labels, ' ');
    std::erase(names, "");
    const std::vector<std::string> gauges = split(collector.gauges, ' ');
    std::vector<std::pair<std::span<const std::optional<std::string>>, Exposition::Labels>> rows;
    for (const Rows& part : parts)
        for (std::size_t row = 0; row < part.table->rows.size(); ++row)
            rows.emplace_back(part.table->rows[row], row_labels(names, part, row));
    if (rows.empty()) return;
    const std::vector<std::string>& columns = parts.front().table->columns;
    for (auto column = columns.begin(); column != columns.end(); ++column) {
        if (is_among(names, *column) || std::find(column + 1, columns.end(), *column) != columns.end())
            continue;
        const bool gauge = collector.gauges == "*" || is_among(gauges, *column);
        out.unlisted_family(fmt::format("{}_{}", collector.prefix, *column), gauge ? "gauge" : "counter",
                            fmt::format("{}: {}.", collector.about, *column));
        for (const auto& [cells, labels] : rows) {
            const std::optional<std::string>& cell = cells[std::size_t(column - columns.begin())];
            if (!cell)
                out.sample("NaN", labels);
            else if (finite_number(*cell))
                out.sample(*cell, labels);
        }
    }
}

}  // namespace pgherd::exporter
