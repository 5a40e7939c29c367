#include "steward/checks/vitals_queries.h"

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/policy/accounts.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kGuestLogin = 5s;
constexpr Duration kVitalsTime = 30s;

// A datconnlimit of -2 marks a database whose DROP was interrupted. This session overrides
// synchronous_commit, so the server's value is taken from the files. A promotion writes the history file of
// the timeline, and a crash resets the archiver's statistics with all others.
constexpr const char* kServerVitals = R"(
WITH databases AS MATERIALIZED (
 SELECT oid, quote_ident(datname) AS name, datconnlimit = -2 AS invalid, age(datfrozenxid) AS xid, mxid_age(datminmxid) AS multixact,
  datistemplate FROM pg_database
), sessions AS MATERIALIZED (
 SELECT pid, backend_type, application_name, greatest(age(backend_xmin), age(backend_xid)) AS age FROM pg_stat_get_activity(NULL)
), slots AS MATERIALIZED (
 SELECT slot_name::text AS name, active, wal_status, restart_lsn, greatest(age(xmin), age(catalog_xmin)) AS age
 FROM pg_get_replication_slots()
), holders (kind, name, age, seconds) AS (
 SELECT 'slot', name, age, 0::int8 FROM slots
 UNION ALL SELECT 'prepared', quote_literal(gid), age(transaction), date_part('epoch', now() - prepared)::int8 FROM pg_prepared_xact()
 UNION ALL SELECT CASE backend_type WHEN 'walsender' THEN 'standby' ELSE 'session' END,
  CASE backend_type WHEN 'walsender' THEN application_name ELSE pid::text END, age, 0::int8
  FROM sessions WHERE backend_type <> 'autovacuum worker'
)
SELECT json_build_object(
 'standby', standby,
 'started', pg_postmaster_start_time(),
 'next_xid', pg_snapshot_xmax(pg_current_snapshot())::text,
 'rows_written', (SELECT sum(pg_stat_get_db_tuples_inserted(oid) + pg_stat_get_db_tuples_updated(oid)
  + pg_stat_get_db_tuples_deleted(oid))::int8 FROM databases WHERE NOT datistemplate),
 'counters_since', CASE WHEN NOT standby THEN date_part('epoch', greatest(a.stats_reset,
  (pg_stat_file(concat('pg_wal/', left(pg_walfile_name(position), 8), '.history'), true)).modification))::int8 END,
 'settings', (SELECT json_object_agg(name, current_setting(name)) FROM unnest(ARRAY['autovacuum', 'track_counts',
  'autovacuum_freeze_max_age', 'autovacuum_multixact_freeze_max_age', 'fsync', 'full_page_writes', 'zero_damaged_pages',
  'ignore_checksum_failure', 'archive_mode', 'data_checksums', 'block_size', 'segment_size']) name),
 'xid', (SELECT json_build_object('name', name, 'age', xid) FROM databases WHERE NOT invalid ORDER BY xid DESC LIMIT 1),
 'multixact', (SELECT json_build_object('name', name, 'age', multixact) FROM databases WHERE NOT invalid ORDER BY multixact DESC LIMIT 1),
 'multixact_member_files', (SELECT count(*) FROM pg_ls_dir('pg_multixact/members', true, false)
   WHERE current_setting('server_version_num')::int < 190000),
 'holders', (SELECT json_agg(h) FROM (SELECT * FROM holders WHERE age >= 100000 OR seconds >= 60 ORDER BY age DESC LIMIT 3) h),
 'synchronous_commit', (SELECT CASE WHEN right(sourcefile, 20) <> 'postgresql.auto.conf' THEN setting END
  FROM pg_show_all_file_settings() WHERE lower(name) = 'synchronous_commit' ORDER BY seqno DESC LIMIT 1),
 'synchronous_commit_of', (SELECT json_object_agg(concat_ws(' in ',
   CASE WHEN setrole <> 0 THEN concat('role ', setrole::regrole) WHEN setdatabase = 0 THEN 'all roles' END,
   (SELECT concat('database ', name) FROM databases WHERE oid = setdatabase)), split_part(setting, '=', 2))
  FROM pg_db_role_setting, unnest(setconfig) setting WHERE starts_with(setting, 'synchronous_commit=')),
 'connections', (SELECT count(*) FROM sessions WHERE backend_type = 'client backend'),
 'connection_limit', current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
  - coalesce(current_setting('reserved_connections', true)::int, 0),
 'invalid_databases', (SELECT json_agg(name) FROM databases WHERE invalid),
 'slots', (SELECT json_agg(json_build_object('name', name, 'active', active, 'wal_status', wal_status,
  'retained', (position - restart_lsn)::int8)) FROM slots),
 'archiver', CASE WHEN current_setting('archive_mode') <> 'off' THEN (SELECT json_build_object(
   'failed_file', CASE WHEN a.last_failed_time > coalesce(a.last_archived_time, '-infinity') THEN a.last_failed_wal END,
   'stalled', date_part('epoch', now() - greatest(min(modification), a.last_archived_time, pg_postmaster_start_time()))::int8)
  FROM pg_ls_archive_statusdir() WHERE right(name, 6) = '.ready' HAVING count(*) > 0) END,
 'checksum_failures', f.failures,
 'last_checksum_failure', date_part('epoch', f.latest)::int8) AS vitals
FROM (SELECT standby, CASE WHEN standby THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END AS position
  FROM pg_is_in_recovery() standby) r, pg_stat_get_archiver() a,
 (SELECT sum(pg_stat_get_db_checksum_failures(oid))::int8 AS failures, max(pg_stat_get_db_checksum_last_failure(oid)) AS latest
  FROM (SELECT oid FROM databases UNION ALL SELECT 0::oid) d) f)";

constexpr const char* kOpenDatabases = R"(
SELECT oid, datname, quote_ident(datname) AS quoted,
 concat_ws(' ', datname, pg_stat_get_db_tuples_inserted(oid), pg_stat_get_db_tuples_updated(oid), pg_stat_get_db_tuples_deleted(oid)) AS writes,
 date_part('epoch', (pg_stat_file(concat('base/', oid, '/PG_VERSION'), true)).modification)::int8 AS created
FROM pg_database WHERE datallowconn AND datconnlimit <> -2)";

// It takes no lock on a user's table. A TOAST table has at least one row for each OID. relpages overflows at
// half of the 2^32 pages that a table may have. $1 is the percentage from which something is listed.
constexpr const char* kDatabaseVitals = R"(
SELECT json_build_object(
 'oldest_table', o.oid::regclass,
 'oldest_is_temporary', o.relpersistence = 't',
 'unlogged_tables', (SELECT count(*) FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'),
 'exhaustibles', (SELECT json_agg(e) FROM (
  SELECT 'toast' AS kind, c.oid::regclass AS name, least(98, floor(t.reltuples / 42949672.96))::int AS percent
  FROM pg_class c JOIN pg_class t ON t.oid = c.reltoastrelid
  UNION ALL SELECT 'table', oid, floor((relpages::int8 & 4294967295) / 42949672.96)::int FROM pg_class WHERE relpages < -1
 ) e WHERE percent >= $1::int)) AS vitals,
 EXISTS (SELECT FROM pg_sequence) AS has_sequences
FROM pg_class o WHERE relkind IN ('r', 'm', 't') ORDER BY age(relfrozenxid) DESC LIMIT 1)";

// The next sequences after the OID $2. Each stays locked until the statement ends, hence the batches. A
// column is limited by its own type if the sequence feeds it, or feeds a column that it refers to. The range
// is counted from zero, or from the start of the sequence if that is on the other side.
constexpr const char* kSequenceVitals = R"(
WITH batch AS MATERIALIZED (
 SELECT s.* FROM pg_sequence s JOIN pg_class c ON c.oid = seqrelid
 WHERE seqrelid > $2::oid AND NOT seqcycle AND relpersistence <> 't' ORDER BY seqrelid LIMIT 200
), sequences AS MATERIALIZED (
 SELECT seqrelid AS oid, pg_sequence_last_value(seqrelid)::numeric AS value, seqincrement > 0 AS ascends,
  CASE WHEN seqincrement > 0 THEN least(seqstart, 0) ELSE greatest(seqstart, 0) END::numeric AS origin,
  CASE WHEN seqincrement > 0 THEN seqmax ELSE seqmin END::numeric AS bound FROM batch
), fed (sequence, attrelid, attnum) AS MATERIALIZED (
 SELECT s.oid, d.refobjid, d.refobjsubid FROM sequences s JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = s.oid
  WHERE d.deptype = 'i' AND abs(s.value) > 16384
 UNION SELECT s.oid, a.adrelid, a.adnum FROM sequences s JOIN pg_depend d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = s.oid
  JOIN pg_attrdef a ON d.classid = 'pg_attrdef'::regclass AND a.oid = d.objid WHERE abs(s.value) > 16384
), columns AS (
 SELECT * FROM fed
 UNION SELECT sequence, conrelid, conkey[array_position(confkey, attnum::int2)] FROM fed JOIN pg_constraint ON confrelid = attrelid
), ranges (kind, name, used) AS (
 SELECT 'sequence', oid::regclass::text, (value - origin) / nullif(bound - origin, 0) FROM sequences
 UNION ALL SELECT 'column', format('%s.%I', attrelid::regclass, attname), CASE WHEN ascends THEN value ELSE -value END / highest
 FROM columns JOIN pg_attribute a USING (attrelid, attnum) JOIN sequences s ON s.oid = sequence JOIN pg_type t ON t.oid = atttypid
  JOIN (VALUES ('int2'::regtype, 32767), ('int4', 2147483647)) types (type, highest) ON type IN (t.oid, t.typbasetype)
 WHERE highest + 1::numeric < abs(bound)
)
SELECT (SELECT max(seqrelid) FROM batch HAVING count(*) = 200) AS last, json_build_object('exhaustibles',
 (SELECT json_agg(json_build_object('kind', kind, 'name', name, 'percent', least(100, floor(100 * used))::int))
  FROM ranges WHERE 100 * used >= $1::int)) AS vitals)";

// A dump of release 0.1 that is restored without privileges lets all users call this function, which reads
// password hashes. Any database may get it, and only these visits reach all of them. An import's copy is
// left alone, because its privileges may not have arrived yet.
constexpr const char* kOpenLoginFunction =
    "SELECT FROM pg_proc WHERE oid = to_regprocedure('pgherd.login(text)') AND prosecdef AND "
    "prosrc LIKE '%pg_authid%' AND has_function_privilege('public', oid, 'EXECUTE') AND "
    "NOT starts_with(current_database(), 'pgherd_import_')";

Async<void> drop_open_login_function(sql::Connection& session, Log& log, std::string database) {
    PGHERD_CO_TRY(const sql::Table found, co_await session.query(kOpenLoginFunction, after(kVitalsTime)));
    if (found.rows.empty()) co_return Status{};
    PGHERD_CO_CHECK(co_await session.query("DROP FUNCTION pgherd.login(text)", after(kVitalsTime)));
    log.warning("accounts",
                "dropped the function pgherd.login, which gave away password hashes, in database " +
                    quote_identifier(to_utf8(database)));
    co_return Status{};
}

// Names are in the encodings of their databases.
template <class Vitals>
Result<Vitals> vitals_in(const sql::Table& answer) {
    return parse_as<Vitals>(to_utf8(answer.at(0, "vitals")));
}

}  // namespace

Async<care::ServerVitals> read_server_vitals(sql::Connection& session) {
    PGHERD_CO_TRY(const sql::Table answer,
                  co_await session.query_prepared(kServerVitals, after(kVitalsTime)));
    co_return vitals_in<care::ServerVitals>(answer);
}

Async<std::vector<ListedDatabase>> list_open_databases(const Tools& tools) {
    PGHERD_CO_TRY(const auto session, co_await enter_as_guest(tools, std::string(care::kHomeDatabase)));
    PGHERD_CO_TRY(const sql::Table list, co_await session->query(kOpenDatabases, after(kVitalsTime)));
    std::vector<ListedDatabase> databases;
    for (std::size_t row = 0; row < list.rows.size(); ++row)
        databases.push_back({list.at(row, "oid"), list.at(row, "datname"), to_utf8(list.at(row, "quoted")),
                             list.at(row, "writes"), parse_int(list.at(row, "created")).value_or(0)});
    co_return databases;
}

Async<std::unique_ptr<sql::Connection>> enter_as_guest(const Tools& tools, std::string database) {
    PGHERD_CO_TRY(auto session,
                  co_await tools.connect(std::move(database), after(kGuestLogin), "pgherd checks"));
    PGHERD_CO_CHECK(co_await session->query(
        "SET client_min_messages = error; SET lock_timeout = '100ms'; SET statement_timeout = '20s'",
        after(kVitalsTime)));
    co_return session;
}

Async<care::DatabaseVitals> read_database_vitals(const Tools& tools, std::string database) {
    PGHERD_CO_TRY(const auto session, co_await enter_as_guest(tools, database));
    PGHERD_CO_CHECK(co_await drop_open_login_function(*session, tools.log, std::move(database)));
    std::vector parameters{std::to_string(care::kExhaustionWarningPercent)};
    PGHERD_CO_TRY(const sql::Table tables,
                  co_await session->query(kDatabaseVitals, parameters, after(kVitalsTime)));
    PGHERD_CO_TRY(auto vitals, vitals_in<care::DatabaseVitals>(tables));
    parameters.emplace_back(tables.at(0, "has_sequences") == "t" ? "0" : "");
    while (!parameters.back().empty()) {
        PGHERD_CO_TRY(const sql::Table batch,
                      co_await session->query(kSequenceVitals, parameters, after(kVitalsTime)));
        PGHERD_CO_TRY(const auto more, vitals_in<care::DatabaseVitals>(batch));
        vitals.exhaustibles.insert(vitals.exhaustibles.end(), more.exhaustibles.begin(),
                                   more.exhaustibles.end());
        parameters.back() = batch.at(0, "last");
    }
    co_return vitals;
}

}  // namespace pgherd::steward
