#include "steward/policy/render_exporters.h"

#include <fmt/format.h>

#include "lib/base/command_words.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

using namespace std::chrono_literals;

// "*:9187" is written ":9187", as programs in Go take it.
std::string listen_argument(const Endpoint& listen) {
    const bool everywhere = listen.host.empty() || listen.host == "*";
    return "--web.listen-address=" + (everywhere ? fmt::format(":{}", listen.port) : to_string(listen));
}

supervise::Service exporter(const ExporterSpec& spec, std::string summary, std::string variable,
                            std::vector<std::string> words) {
    if (!spec.web_config.empty()) words.push_back("--web.config.file=" + spec.web_config);
    supervise::Service service;
    service.summary = std::move(summary);
    service.startup = "enabled";
    service.override = "replace";
    service.command = join_command(words);
    service.environment.emplace(std::move(variable), spec.connection);
    if (!spec.build.empty()) service.environment.emplace("PGHERD_EXPORTER_BUILD", spec.build);
    service.owner.user = spec.run_as;
    service.backoff_limit = 30s;
    return service;
}

}  // namespace

supervise::Service postgres_exporter_service(const ExporterSpec& spec) {
    return exporter(spec, "PostgreSQL's metrics for Prometheus", "DATA_SOURCE_NAME",
                    {spec.program, listen_argument(spec.listen), "--auto-discover-databases",
                     "--extend.query-path=" + spec.queries, "--log.level=warn"});
}

supervise::Service pooler_exporter_service(const ExporterSpec& spec) {
    return exporter(spec, "PgBouncer's metrics for Prometheus", "PGBOUNCER_EXPORTER_CONNECTION_STRING",
                    {spec.program, "exporter", listen_argument(spec.listen)});
}

std::string exporter_web_config(const TlsFiles& tls, const std::string& password) {
    JsonObject config;
    if (!tls.cert_file.empty())
        config["tls_server_config"] = JsonObject{{"cert_file", tls.cert_file}, {"key_file", tls.key_file}};
    if (!password.empty()) config["basic_auth_users"] = JsonObject{{"prometheus", password}};
    return to_yaml(config);
}

std::string exporter_queries() {
    return R"(# Written by pgherd. What has `master` is asked once, everything else in each database.
pg_postmaster:
  master: true
  query: "SELECT extract(epoch FROM pg_postmaster_start_time()) AS start_time_seconds"
  metrics:
  - start_time_seconds: {usage: GAUGE, description: Epoch seconds since PostgreSQL was started.}
pg_replication:
  master: true
  query: "SELECT CASE WHEN NOT pg_is_in_recovery()
    OR pg_last_wal_receive_lsn() IS NOT DISTINCT FROM pg_last_wal_replay_lsn() THEN 0
    ELSE greatest(0, extract(epoch FROM now() - pg_last_xact_replay_timestamp())) END AS lag_seconds"
  metrics:
  - lag_seconds: {usage: GAUGE, description: How old the last replayed commit of a standby is while there is more to replay.}
pg_database_wraparound:
  master: true
  query: "SELECT datname, age(datfrozenxid) AS age_datfrozenxid_transactions FROM pg_database WHERE datallowconn"
  metrics:
  - datname: {usage: LABEL, description: Database.}
  - age_datfrozenxid_transactions: {usage: GAUGE, description: Transactions since the oldest one that is not frozen. VACUUM must come before two billions.}
pg_database_multixact:
  master: true
  query: "SELECT datname, mxid_age(datminmxid) AS age FROM pg_database WHERE datallowconn"
  metrics:
  - datname: {usage: LABEL, description: Database.}
  - age: {usage: GAUGE, description: Multixacts since the oldest one that may be in use. VACUUM must come before two billions.}
pg_stat_statements:
  master: true
  query: "SELECT s.* FROM (SELECT CASE WHEN current_setting('shared_preload_libraries') LIKE '%pg_stat_statements%'
    AND EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_stat_statements') THEN query_to_xml($q$
      SELECT datname, queryid, regexp_replace(left(query, 100), '[^[:print:]]+', ' ', 'g') AS query, sum(calls) AS calls,
        sum(total_exec_time) / 1000 AS seconds, sum(rows) AS rows FROM pg_stat_statements JOIN pg_database d ON d.oid = dbid
      WHERE query ~* '^[[:space:]]*(select|insert|update|delete|merge|with)[[:space:]]' GROUP BY 1, 2, 3 ORDER BY 5 DESC LIMIT 50
    $q$, true, false, '') ELSE xml '<table/>' END AS found) f, XMLTABLE('/table/row' PASSING f.found COLUMNS datname text,
    queryid text, query text, calls float8, seconds float8, rows float8) s"
  metrics:
  - datname: {usage: LABEL, description: Database.}
  - queryid: {usage: LABEL, description: PostgreSQL's number of the query.}
  - query: {usage: LABEL, description: Its beginning without constants.}
  - calls: {usage: COUNTER, description: How often it was run. The 50 queries that took the most time are told.}
  - seconds: {usage: COUNTER, description: Time that it took.}
  - rows: {usage: COUNTER, description: Rows that it gave or changed.}
pg_stat_user_tables:
  query: "SELECT current_database() AS datname, schemaname, relname, n_live_tup, n_dead_tup,
    coalesce(extract(epoch FROM last_vacuum), 0) AS last_vacuum,
    coalesce(extract(epoch FROM last_autovacuum), 0) AS last_autovacuum,
    coalesce(extract(epoch FROM last_analyze), 0) AS last_analyze,
    coalesce(extract(epoch FROM last_autoanalyze), 0) AS last_autoanalyze
    FROM pg_stat_user_tables ORDER BY n_live_tup + n_dead_tup DESC, relid LIMIT 200"
  metrics:
  - datname: {usage: LABEL, description: Database.}
  - schemaname: {usage: LABEL, description: Schema.}
  - relname: {usage: LABEL, description: Table. The largest 200 of each database are told.}
  - n_live_tup: {usage: GAUGE, description: Estimated number of rows.}
  - n_dead_tup: {usage: GAUGE, description: Estimated number of dead rows.}
  - last_vacuum: {usage: GAUGE, description: Epoch seconds of the last VACUUM that a person ran.}
  - last_autovacuum: {usage: GAUGE, description: Epoch seconds of the last VACUUM by the autovacuum daemon.}
  - last_analyze: {usage: GAUGE, description: Epoch seconds of the last ANALYZE that a person ran.}
  - last_autoanalyze: {usage: GAUGE, description: Epoch seconds of the last ANALYZE by the autovacuum daemon.}
)";
}

}  // namespace pgherd
