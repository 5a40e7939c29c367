#include "steward/duties/collations_duty.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/model/server_version.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/http/url.h"
#include "lib/json/codec.h"
#include "postgres/host/identity.h"
#include "postgres/sql/connection.h"
#include "steward/policy/accounts.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBetweenDatabaseLists = 5min;
constexpr Duration kBetweenCollationVisits = 1h;
constexpr Duration kWhileChanged = 10s;  // at least; it is a second for each such database
constexpr Duration kVisitLogin = 5s;     // The owner of a database can make logins to it wait.
constexpr Duration kCatalogTime = 60s;

// A datconnlimit of -2 marks a database whose DROP was interrupted. Older servers have no datcollversion.
constexpr std::string_view kDatabasesQuery =
    "SELECT datname, concat(oid, ' ', substring(to_json(d)::text FROM '\"datcollversion\":[^,]*')) AS row, "
    "current_setting('server_version_num') AS version FROM pg_database d "
    "WHERE datallowconn AND datconnlimit <> -2";

// An index depends on the collations of its columns, unless it compares bytes; on those that its expressions
// and its predicate work with; and on those inside a range, a row or jsonb, which its columns do not name.
// 100 is the default collation, and 16384 the first OID of users' objects.
constexpr std::string_view kCollationsQuery = R"(
WITH indexes AS (
 SELECT i.* FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid
 WHERE i.indexrelid >= 16384 AND i.indisready AND c.relkind = 'i' AND c.relpersistence <> 't'
), uses (index, oid) AS (
 SELECT indexrelid, k.oid FROM indexes, unnest(indcollation::oid[], indclass::oid[]) k (oid, class), pg_opclass o
  WHERE o.oid = k.class AND o.opcname NOT LIKE '%pattern_ops'
 UNION SELECT indexrelid, found[1]::oid FROM indexes, regexp_matches(concat(indexprs, indpred), ':inputcollid (\d+)', 'g') found
 UNION SELECT indexrelid, coalesce(r.rngcollation, field.attcollation, CASE WHEN t.oid = 'jsonb'::regtype THEN 100::oid END)
  FROM indexes JOIN pg_attribute a ON a.attrelid = indexrelid AND a.attnum <= indnkeyatts JOIN pg_type t ON t.oid = a.atttypid
  LEFT JOIN pg_range r ON t.oid IN (r.rngtypid, r.rngmultitypid) LEFT JOIN pg_attribute field ON field.attrelid = t.typrelid
), named AS (
 SELECT *, format('%s.%I', collnamespace::regnamespace, collname) AS name,
  CASE WHEN collnamespace = 'pg_catalog'::regnamespace THEN collname END AS built_in
 FROM pg_collation WHERE collversion IS NOT NULL
), collations (oid, name, built_in, recorded, actual, versioned) AS MATERIALIZED (
 SELECT 100::oid, s.name, s.built_in, {} FROM pg_database d LEFT JOIN LATERAL (
  SELECT * FROM named WHERE built_in IS NOT NULL AND collprovider = 'c' AND collencoding = d.encoding
   AND translate(lower(collcollate), '-', '') = translate(lower(d.datcollate), '-', '')
  ORDER BY collname = collcollate DESC, collname LIMIT 1) s ON true
 WHERE d.datname = current_database()
 UNION ALL SELECT oid, name, built_in, collversion, pg_collation_actual_version(oid), true FROM named
 WHERE oid IN (SELECT oid FROM uses) AND oid <> 100
)
SELECT c.*, u.index::regclass AS index, i.indisexclusion AS excludes
FROM collations c LEFT JOIN uses u ON u.oid = c.oid AND c.recorded <> c.actual LEFT JOIN pg_index i ON i.indexrelid = u.index
ORDER BY c.oid)";

constexpr std::string_view kVersionsOfDatabase =
    "d.datcollversion, pg_database_collation_actual_version(d.oid), "
    "pg_database_collation_actual_version(d.oid) IS NOT NULL";
constexpr std::string_view kVersionsOfStandIn =
    R"(s.collversion, pg_collation_actual_version(s.oid), d.datcollate !~* '^(posix|c|c\..*)$')";

// Reads which collations a database depends on, and their versions. No table of a user is read or locked.
// The names of the database are left for the caller to fill in.
Async<care::DatabaseCollations> read_collations(sql::Connection& session, int major, Instant deadline) {
    const bool has_own = major >= care::kFirstWithDatabaseVersions;
    std::string query = fmt::format(kCollationsQuery, has_own ? kVersionsOfDatabase : kVersionsOfStandIn);
    PGHERD_CO_TRY(const sql::Table seen, co_await session.query(std::move(query), deadline));
    care::DatabaseCollations database;
    for (std::size_t row = 0; row < seen.rows.size(); ++row) {
        if (row == 0 || seen.at(row, "oid") != seen.at(row - 1, "oid"))
            database.collations.push_back({.is_default = row == 0,
                                           .name = seen.at(row, "name"),
                                           .built_in = seen.at(row, "built_in"),
                                           .recorded = seen.at(row, "recorded"),
                                           .actual = seen.at(row, "actual"),
                                           .indexes = {}});
        if (std::string index = seen.at(row, "index"); !index.empty())
            database.collations.back().indexes.push_back({std::move(index), seen.at(row, "excludes") == "t"});
    }
    if (seen.at(0, "versioned") == "t" && seen.at(0, "recorded").empty())
        database.unknown = "PostgreSQL has not recorded a collation version for its locale";
    co_return database;
}

// Of all built-in collations, whether they are used or not.
Async<care::CollationVersions> read_built_in_versions(sql::Connection& session, Instant deadline) {
    PGHERD_CO_TRY(
        const sql::Table seen,
        co_await session.query("SELECT collname, collversion FROM pg_collation WHERE collversion IS NOT "
                               "NULL AND collnamespace = 'pg_catalog'::regnamespace",
                               deadline));
    care::CollationVersions versions;
    for (std::size_t row = 0; row < seen.rows.size(); ++row)
        versions[seen.at(row, "collname")] = seen.at(row, "collversion");
    co_return versions;
}

}  // namespace

care::CollationVersions CollationLedger::Page::of(const std::string& database) const {
    care::CollationVersions versions = databases.at(database);
    versions.insert(common.begin(), common.end());
    return versions;
}

static void fields(Codec& codec, CollationLedger::Page& page) {
    codec.always("major", page.major);
    codec.always("common", page.common);
    codec.always("databases", page.databases);
}

static void fields(Codec& codec, CollationLedger& ledger) {
    codec.always("present", ledger.present);
    if (codec.reads() || !ledger.former.databases.empty()) codec.always("former", ledger.former);
}

Async<Report> CollationsDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    Report report{.text = verdict_.text, .again = {}, .trouble = verdict_.changed > 0};
    if (!now->own_server_runs()) co_return report;
    const bool other_role = primary_ != now->beside_primary();
    primary_ = now->beside_primary();
    if (other_role || postmaster() != postmaster_ || boottime_now() >= look_again_) {
        if (const Status looked = co_await look_around(); !looked) {
            look_again_ = {};
            // Others tell that the server is away. What was found in it still holds.
            if (!report.trouble)
                report.text = "Could not check collation versions: " + looked.error().message;
            report.again = kWhileChanged;
            co_return report;
        }
        care::CollationFacts facts{ledger_.present.major, primary_, file("sql"), {}};
        for (const auto& [name, database] : databases_) facts.databases.push_back(database.seen);
        verdict_ = care::judge_collations(facts);
        PGHERD_CO_CHECK(keep_files());
        const auto changed = std::ranges::count_if(facts.databases, &care::DatabaseCollations::changed);
        look_again_ =
            after(changed > 0 ? std::max<Duration>(kWhileChanged, changed * 1s) : kBetweenDatabaseLists);
    }
    co_return Report{
        .text = verdict_.text, .again = left_until(look_again_), .trouble = verdict_.changed > 0};
}

// Whatever goes wrong in one database is a matter of that database alone.
Async<void> CollationsDuty::look_around() {
    PGHERD_CO_CHECK(co_await list_databases());
    for (auto& [name, database] : databases_) {
        const bool gets_versions_back = ledger_.former.databases.contains(name);
        if (boottime_now() < database.visit_again && !database.seen.changed() && !gets_versions_back)
            continue;
        const Status visited = co_await visit(database);
        if (postmaster() != postmaster_) co_return fail("PostgreSQL has stopped");
        if (!visited) database.seen.unknown = visited.error().message;
        database.visit_again = after(visited ? kBetweenCollationVisits : Duration{});
    }
    co_return Status{};
}

Async<void> CollationsDuty::list_databases() {
    const std::string server = postmaster();
    PGHERD_CO_TRY(const auto session,
                  co_await tools_.connect(std::string(care::kHomeDatabase), after(kCatalogTime)));
    PGHERD_CO_TRY(const sql::Table list,
                  co_await session->query(std::string(kDatabasesQuery), after(kCatalogTime)));
    std::map<std::string, Database> listed;
    for (std::size_t row = 0; row < list.rows.size(); ++row) {
        const std::string name = list.at(row, "datname"), key = percent_encode(name);
        Database& database = listed[key];
        if (const auto known = databases_.find(key); known != databases_.end()) database = known->second;
        if (database.row != list.at(row, "row") || server != postmaster_) database.visit_again = {};
        database.row = list.at(row, "row");
        database.seen.name = name;
        database.seen.uri_name = key;
    }
    databases_ = std::move(listed);
    if (server != postmaster_) {
        PGHERD_CO_TRY(const std::int64_t version, parse_int(list.at(0, "version")));
        PGHERD_CO_TRY(auto common, co_await read_built_in_versions(*session, after(kCatalogTime)));
        PGHERD_CO_CHECK(turn_page(major_of(static_cast<int>(version))));
        ledger_.present.common = std::move(common);
        postmaster_ = server;
    }
    const auto is_gone = [&](const auto& entry) { return !databases_.contains(entry.first); };
    std::erase_if(ledger_.present.databases, is_gone);
    std::erase_if(ledger_.former.databases, is_gone);
    if (!primary_ && boottime_now() >= former_ends_) ledger_.former = {};
    co_return Status{};
}

Status CollationsDuty::turn_page(int major) {
    if (ledger_.present.major == 0) {
        PGHERD_TRY(const auto text, read_if_there(file("json")));
        ledger_ = parse_as<CollationLedger>(text.value_or("")).value_or(CollationLedger{});
    }
    former_ends_ = after(kBetweenCollationVisits);
    if (ledger_.present.major == major) return {};
    const bool upgraded = ledger_.present.major != 0 && ledger_.present.major < major;
    ledger_.former = upgraded ? ledger_.present : CollationLedger::Page{};
    ledger_.present = {.major = major, .common = {}, .databases = {}};
    if (upgraded)
        for (const auto& [name, database] : databases_) ledger_.former.databases.try_emplace(name);
    return {};
}

// A standby cannot write the former versions. It keeps them until it sees them, in case it takes over first.
Async<void> CollationsDuty::visit(Database& database) {
    const std::string name = database.seen.name, key = database.seen.uri_name;
    const int major = ledger_.present.major;
    PGHERD_CO_TRY(const auto session, co_await tools_.connect(name, after(kVisitLogin)));
    PGHERD_CO_CHECK(co_await session->query("SET lock_timeout = '1s'", after(kCatalogTime)));
    PGHERD_CO_TRY(auto seen, co_await read_collations(*session, major, after(kCatalogTime)));
    if (ledger_.former.databases.contains(key)) {
        const auto statements = care::restore_versions(seen, ledger_.former.major, ledger_.former.of(key));
        if (primary_ && !statements.empty()) {
            PGHERD_CO_CHECK(co_await session->query(join(statements, ";"), after(kCatalogTime)));
            PGHERD_CO_TRY(seen, co_await read_collations(*session, major, after(kCatalogTime)));
        }
        if (primary_ || statements.empty()) ledger_.former.databases.erase(key);
    }
    ledger_.present.databases[key] = care::built_in_versions(seen);
    database.seen.collations = std::move(seen.collations);
    database.seen.unknown = std::move(seen.unknown);
    co_return Status{};
}

Status CollationsDuty::keep_files() const {
    PGHERD_CHECK(tools_.make_directory(tools_.settings.directory));
    PGHERD_CHECK(tools_.write_file(file("json"), write_json(ledger_) + "\n"));
    if (verdict_.script.empty()) return postgres::remove_file(file("sql"));
    return tools_.write_file(file("sql"), verdict_.script);
}

std::string CollationsDuty::file(std::string_view ending) const {
    return fmt::format("{}/collations.{}", tools_.settings.directory, ending);
}

void CollationsDuty::show(api::DutyReport& shown) const {
    if (look_again_ != Instant{}) shown.databases = databases_.size();
    if (!verdict_.script.empty()) shown.script = file("sql");
}

void CollationsDuty::show_metrics(Exposition& out) const {
    if (postmaster_.empty()) return;
    out.single("pgherd_steward_collations_changed", verdict_.changed);
    out.single("pgherd_steward_collations_indexes", verdict_.indexes);
}

}  // namespace pgherd::steward
