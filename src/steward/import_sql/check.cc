#include "steward/import_sql/check.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/hash.h"
#include "lib/base/random_password.h"
#include "lib/base/size_text.h"
#include "lib/base/text.h"
#include "postgres/host/limits.h"
#include "steward/import/source_address.h"
#include "steward/import_plan/choice.h"
#include "steward/import_plan/texts.h"
#include "steward/import_sql/accounts.h"
#include "steward/import_sql/fence.h"
#include "steward/import_sql/probes.h"
#include "steward/import_sql/publication.h"
#include "steward/import_sql/staging.h"
#include "steward/import_sql/trial.h"
#include "steward/import_sql/unreplicated.h"

namespace pgherd::importing {
namespace {

constexpr int kOldestSource = 12;

constexpr const char* kSourceServer = R"(
SELECT current_setting('server_version_num')::int / 10000 AS major, quote_ident(current_user) AS role,
  pg_is_in_recovery() AS standby, current_setting('wal_level') AS wal_level,
  current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots) AS slots,
  current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication) AS senders,
  coalesce(current_setting('max_slot_wal_keep_size', true), '-1') AS slot_limit)";

// A superuser is exempt from the limits of roles and databases.
constexpr std::string_view kFreeConnections = R"(
SELECT min(free) FROM (
  SELECT current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int - count(*)
    FROM pg_stat_activity WHERE datname IS NOT NULL AND usesysid IS NOT NULL
  UNION ALL SELECT rolconnlimit - (SELECT count(*) FROM pg_stat_activity WHERE usesysid = r.oid) FROM pg_roles r
    WHERE rolname = session_user AND rolconnlimit >= 0 AND NOT rolsuper
  UNION ALL SELECT datconnlimit - (SELECT count(*) FROM pg_stat_activity WHERE datid = d.oid) FROM pg_database d
    WHERE datname = ANY ({}) AND datconnlimit >= 0 AND current_setting('is_superuser') = 'off') limits(free))";

// The names that a pattern of each kind is matched against.
constexpr std::string_view kSchemaNames = "SELECT nspname FROM pg_namespace";
constexpr std::string_view kTableNames =
    "SELECT unnest(ARRAY[relname, nspname || '.' || relname]) FROM pg_class JOIN pg_namespace n ON n.oid = "
    "relnamespace "
    "WHERE relkind IN ('r', 'p', 'v', 'm', 'f')";
constexpr std::string_view kExtensionNames = "SELECT extname FROM pg_extension";

class Checker {
  public:
    Checker(const steward::Tools& tools, Record& record)
        : tools_(tools),
          record_(record),
          progress_(tools.loop.clock()),
          transfer_{tools, record, progress_, kCheckApplication} {}

    Async<void> run(std::string named_database, const std::vector<Database>& held) {
        const std::vector<std::string>& chosen = record_.chosen;
        const std::string first = !named_database.empty() ? named_database
                                  : chosen.empty() ? "postgres"
                                                   : chosen.front().substr(0, chosen.front().rfind('='));
        PGHERD_CO_TRY(source_, co_await transfer_.source(first));
        PGHERD_CO_TRY(cluster_, co_await transfer_.cluster());
        PGHERD_CO_TRY(server_, co_await source_.query(kSourceServer));
        PGHERD_CO_CHECK(check_version());
        PGHERD_CO_CHECK(co_await choose(chosen.empty() && first != "postgres" ? std::vector{first} : chosen));
        for (Database& database : record_.databases)
            if (const auto same = std::ranges::find(held, database.target, &Database::target);
                same != held.end())
                database.placeholder = same->placeholder;
        PGHERD_CO_CHECK(co_await check_connections());
        if (!record_.offline) {
            PGHERD_CO_CHECK(co_await check_replication());
            PGHERD_CO_CHECK(co_await check_cutover());
        }
        for (const Database& database : record_.databases) PGHERD_CO_CHECK(co_await check_database(database));
        warn_of_unused_patterns();
        check_space();
        PGHERD_CO_CHECK(co_await find_differences());
        record_.operation.findings.insert(record_.operation.findings.end(), obstacles_.begin(),
                                          obstacles_.end());
        co_return Status{};
    }

  private:
    void add(const api::ImportFinding& finding) {
        auto& findings = finding.obstacle ? obstacles_ : record_.operation.findings;
        if (std::ranges::count(findings, finding) == 0) findings.push_back(finding);
    }
    void refuse(std::string text, std::string remedy) { add({true, std::move(text), std::move(remedy)}); }
    void warn(std::string text, std::string remedy = {}) { add({false, std::move(text), std::move(remedy)}); }
    std::int64_t number(std::string_view column) const {
        return parse_int(server_.at(0, column)).value_or(0);
    }

    // The trial needs what the other obstacles deny it, such as the right to read.
    Async<void> find_differences() {
        PGHERD_CO_TRY(const RolePlan plan, co_await plan_role_import(transfer_, source_, cluster_));
        for (const api::ImportFinding& finding : plan.findings) add(finding);
        PGHERD_CO_TRY(RoleTrial roles, co_await try_roles(source_, cluster_, plan));
        PGHERD_CO_TRY(auto differences, co_await find_other_databases(source_, record_));
        std::ranges::move(roles.differences, std::back_inserter(differences));
        if (obstacles_.empty()) {
            PGHERD_CO_TRY(auto of_schemas, co_await try_import(transfer_, cluster_, std::move(roles.roles)));
            std::ranges::move(of_schemas, std::back_inserter(differences));
        }
        for (const api::ImportFinding& finding : judge(differences, record_.accepted)) add(finding);
        co_return Status{};
    }

    Async<void> find_used_patterns(Session& source) {
        const Exclusions& excluded = record_.excluded;
        for (const auto& [patterns, names] :
             {std::pair(&excluded.schemas, kSchemaNames), std::pair(&excluded.tables, kTableNames),
              std::pair(&excluded.extensions, kExtensionNames)})
            for (const std::string& pattern : *patterns) {
                PGHERD_CO_TRY(const std::string match,
                              co_await source.value(fmt::format(
                                  "SELECT 1 FROM ({}) names(name) WHERE name LIKE ANY ({}) LIMIT 1", names,
                                  like_patterns({pattern}))));
                used_patterns_[pattern] |= !match.empty();
            }
        co_return Status{};
    }

    void warn_of_unused_patterns() {
        for (const auto& [pattern, used] : used_patterns_)
            if (!used) warn(fmt::format("nothing on the source matches the exclusion \"{}\"", pattern));
    }

    Status check_version() const {
        if (number("major") < kOldestSource)
            return invalid(fmt::format(
                "the source must be PostgreSQL {} or later; use pg_dump for an older one", kOldestSource));
        if (number("major") > tools_.data_major())
            return invalid(
                fmt::format("the source is PostgreSQL {0}, and the cluster {1}; upgrade it with `pgherd ctl "
                            "upgrade --to {0}`",
                            number("major"), tools_.data_major()));
        return {};
    }

    Async<void> choose(std::vector<std::string> wanted) {
        record_.takes_all = wanted.empty();
        PGHERD_CO_TRY(existing_,
                      co_await source_.column(fmt::format(
                          "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 AND "
                          "(NOT datistemplate OR {} AND datname <> 'template1') ORDER BY 1",
                          !record_.takes_all)));
        std::string in_postgres;
        if (wanted.empty()) {
            PGHERD_CO_TRY(in_postgres, co_await find_user_object(source_));
        }
        PGHERD_CO_TRY(record_.databases, choose_databases(wanted, existing_, !in_postgres.empty()));
        int count = 0;
        for (Database& database : record_.databases) {
            database.staging = fmt::format("{}_{}_{:03}", kPrefix, record_.tag, ++count);
            std::erase(existing_, database.name);
        }
        std::erase_if(existing_, is_service_database);
        std::vector<std::string> others = existing_;
        std::erase(others, "postgres");
        if (!others.empty()) warn("these databases of the source are not imported: " + name_list(others));
        co_return Status{};
    }

    // Beside the jobs, one session holds a snapshot, one reads the roles, and two stay in each database.
    Async<void> check_connections() {
        const std::int64_t needed = record_.limits.jobs + 2 + 2 * std::ssize(record_.databases);
        PGHERD_CO_TRY(const std::string free, co_await source_.value(fmt::format(
                                                  kFreeConnections, name_array(record_.source_names()))));
        if (const std::int64_t count = parse_int(free).value_or(0) + 1; count < needed)
            refuse(
                fmt::format("the import needs {} connections to the source, and {} are free", needed, count),
                "Lower --jobs, or raise max_connections or the CONNECTION LIMIT of the role or the "
                "database.");
        co_return Status{};
    }

    Async<void> check_replication() {
        const auto wanted = std::ssize(record_.databases);
        if (server_.at(0, "standby") == "t")
            refuse("the source is a standby", "Name its primary, or import offline.");
        // Since PostgreSQL 19, the first logical slot raises the level from replica.
        const bool rises = number("major") >= 19 && server_.at(0, "wal_level") == "replica";
        if (server_.at(0, "wal_level") != "logical" && !rises)
            refuse(fmt::format("the source has wal_level = {}", server_.at(0, "wal_level")),
                   "Set it to logical (on Amazon RDS, rds.logical_replication = 1) and restart the source, "
                   "or import offline.");
        for (const auto& [column, parameter] :
             {std::pair("slots", "max_replication_slots"), std::pair("senders", "max_wal_senders")})
            if (number(column) < wanted)
                refuse(
                    fmt::format("the source has room for {} of the {} replication {} that the import needs",
                                number(column), wanted, column),
                    fmt::format("Raise {} and restart the source, or import fewer databases at a time.",
                                parameter));
        if (const auto sender =
                co_await transfer_.source(record_.databases.front().name, /*replication=*/true);
            !sender)
            refuse("a replication connection failed " + sender.error().message,
                   fmt::format("Run ALTER ROLE {0} REPLICATION (on Amazon RDS, GRANT rds_replication TO "
                               "{0}), and connect without a pooler.",
                               server_.at(0, "role")));
        if (server_.at(0, "slot_limit") == "-1")
            warn(fmt::format("pgherd ends the import when the source retains {} of WAL, but only while it "
                             "can reach the source",
                             size_text(record_.limits.max_wal)),
                 number("major") > kOldestSource ? "Set max_slot_wal_keep_size on the source as well."
                                                 : "Watch the source's free space.");
        co_return Status{};
    }

    // A session in template1 would keep others from creating databases, so that is the last choice.
    Async<void> check_cutover() {
        if (std::erase(existing_, "postgres") > 0) existing_.insert(existing_.begin(), "postgres");
        existing_.emplace_back("template1");
        for (const std::string& name : existing_)
            if (record_.home.empty() && co_await transfer_.source(name)) record_.home = name;
        if (record_.home.empty())
            refuse(
                "the importing role cannot connect to any other database of the source, from which the "
                "cut-over would close these",
                "Allow it to connect to the database postgres.");
        PGHERD_CO_TRY(const auto later,
                      co_await find_fence_obstacles(source_, record_, transfer_.application));
        for (const api::ImportFinding& finding : later) warn(finding.text, finding.remedy);
        co_return Status{};
    }

    Async<void> check_database(const Database& database) {
        const Status free = database.placeholder.empty()
                                ? co_await check_name_is_free(transfer_, cluster_, database.target)
                                : Status{};
        if (!free) {
            if (free.error().code != ErrorCode::conflict) co_return free;
            refuse(free.error().message,
                   fmt::format("Import under another name, as in {}=NEW_NAME, or drop it if nobody needs it.",
                               database.name));
        }
        auto source = co_await transfer_.source(database.name);
        if (!source) {
            refuse(fmt::format("database \"{}\": {}", database.name, source.error().message),
                   "Let the importing role connect, or leave it out.");
            co_return Status{};
        }
        PGHERD_CO_TRY(const auto findings,
                      co_await probe_database(*source, cluster_, record_, database.name, ProbeTime::check));
        for (const api::ImportFinding& finding : findings) add(finding);
        PGHERD_CO_CHECK(co_await check_locales(*source, database));
        PGHERD_CO_TRY(const auto tablespaces, co_await missing_tablespaces(*source, cluster_));
        if (!tablespaces.empty())
            warn(fmt::format(
                "database \"{}\": all objects go to the default tablespace, because the cluster lacks {}",
                database.name, name_list(tablespaces)));
        PGHERD_CO_CHECK(co_await find_used_patterns(*source));
        PGHERD_CO_TRY(
            const std::string size,
            co_await source->value("SELECT pg_database_size(current_database())", std::chrono::minutes(5)));
        bytes_ += parse_int(size).value_or(0);
        co_return record_.offline ? Status{} : co_await check_tables(*source, database);
    }

    // lc_time accepts exactly the locales that the operating system has.
    Async<void> check_locales(Session& source, const Database& database) {
        PGHERD_CO_TRY(const auto locales,
                      co_await source.column(
                          with_relations(record_.excluded) +
                          "SELECT unnest(ARRAY[datcollate::text, datctype::text]) FROM pg_database WHERE "
                          "datname = current_database() UNION SELECT collcollate::text FROM pg_collation "
                          "WHERE collprovider = 'c' AND collnamespace <> 'pg_catalog'::regnamespace AND "
                          "(tableoid, oid) NOT IN (TABLE excluded)"));
        for (const std::string& locale : locales) {
            const Status known = co_await cluster_.run(
                fmt::format("SELECT set_config('lc_time', {}, true)", quote_literal(locale)));
            if (!cluster_.ok()) co_return known;
            if (!known)
                refuse(fmt::format("database \"{}\": the cluster lacks the locale {}", database.name, locale),
                       "Generate it on all members (on Debian, with dpkg-reconfigure locales), and restart "
                       "them.");
        }
        co_return Status{};
    }

    Async<void> check_tables(Session& source, const Database& database) {
        PGHERD_CO_TRY(const auto tables, co_await read_tables(source, record_));
        const auto is_keyless = [](const SourceTable& table) {
            return table.late == SourceTable::Late::no && table.lacks_identity;
        };
        if (obstacles_.empty())
            if (const Status tried =
                    co_await try_publishing(source, database, std::ranges::any_of(tables, is_keyless));
                !tried)
                refuse(fmt::format("database \"{}\": its tables cannot be published {}", database.name,
                                   tried.error().message),
                       "If an event trigger refuses it, disable that until the import has ended.");
        const auto warn_of = [&](std::string_view text, std::string remedy, auto condition) {
            std::vector<std::string> names;
            for (const SourceTable& table : tables)
                if (condition(table)) names.push_back(table.name);
            if (!names.empty())
                warn(fmt::format("database \"{}\": {}: {}", database.name, text, name_list(names)),
                     std::move(remedy));
        };
        using enum SourceTable::Late;
        warn_of(
            "these tables have no replica identity, and get REPLICA IDENTITY FULL on the source until the "
            "import ends",
            "Give a large one a primary key if it is updated often, since each changed row is searched for.",
            is_keyless);
        for (const auto& [late, text] :
             {std::pair(unlogged, "these unlogged tables are copied during the pause"),
              std::pair(of_extension, "these tables of extensions are copied during the pause"),
              std::pair(generated_key,
                        "these tables have a generated column in their replica identity, and are copied "
                        "during the pause")})
            warn_of(text, "", [&](const SourceTable& table) { return table.late == late; });
        PGHERD_CO_TRY(const LateData late, co_await read_late_data(source, tables));
        if (late.large_objects > 0)
            warn(fmt::format("database \"{}\": its large objects ({}) are copied during the pause",
                             database.name, late.large_objects));
        if (const auto excess = late.excess(database.name, record_.limits))
            refuse(excess->text, excess->remedy);
        co_return Status{};
    }

    // A bloated source needs much less than its size, and WAL needs more.
    void check_space() {
        record_.operation.text =
            fmt::format("{} ({}) from PostgreSQL {} at {}", name_list(record_.source_names()),
                        size_text(bytes_), number("major"), record_.address);
        const auto space = postgres::volume_space(tools_.data_dir());
        if (!space || space->free > bytes_ + bytes_ / 2) return;
        add({space->free < bytes_ / 2,
             fmt::format("the databases take {} on the source, and the primary's volume has {} free",
                         size_text(bytes_), size_text(space->free)),
             "Enlarge the volumes of all members."});
    }

    const steward::Tools& tools_;
    Record& record_;
    Progress progress_;  // nobody sees it
    Transfer transfer_;
    Session source_;
    Session cluster_;
    sql::Table server_;
    std::vector<std::string> existing_;  // the source's databases; after the choice, those that stay there
    std::map<std::string, bool> used_patterns_;
    std::int64_t bytes_ = 0;
    std::vector<api::ImportFinding> obstacles_;  // they are shown last
};

}  // namespace

Async<Record> check_import(const steward::Tools& tools, api::ImportSource source, api::ImportOptions options,
                           std::vector<Database> held) {
    PGHERD_CO_TRY(auto parameters, source_parameters(source));
    PGHERD_CO_TRY(const Limits limits, read_limits(options));
    PGHERD_CO_TRY(const std::string random, random_password());
    Record record{.tag = fmt::format("{:08x}", static_cast<std::uint32_t>(hash_of(random))),
                  .cluster = tools.settings.agent.scope,
                  .phase = Phase::following,
                  .source = std::move(source),
                  .address = address_of(parameters),
                  .chosen = std::move(options.databases),
                  .offline = options.offline,
                  .limits = limits,
                  .excluded = read_exclusions(options),
                  .accepted = options.accept};
    Checker checker(tools, record);
    PGHERD_CO_CHECK(co_await checker.run(parameters["dbname"], held));
    co_return record;
}

}  // namespace pgherd::importing
