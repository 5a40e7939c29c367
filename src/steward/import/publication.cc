#include "steward/import/publication.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/import/catalog.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kTablesPerStatement = 100;
constexpr std::array<std::string_view, 3> kPublicationSuffixes{"", "_default", "_nothing"};

std::string published_tables(const Database& database) {
    return fmt::format(
        "pg_publication p JOIN pg_publication_rel ON prpubid = p.oid JOIN pg_class c ON c.oid = prrelid "
        "WHERE starts_with(pubname, '{}')",
        database.staging);
}

constexpr std::string_view kLeavePublication =
    "format('ALTER PUBLICATION %s DROP TABLE ONLY %s', pubname, c.oid::regclass)";
// The owner may have chosen another one meanwhile.
constexpr std::string_view kRestoreIdentity =
    "CASE relreplident WHEN 'f' THEN format('ALTER TABLE ONLY %s REPLICA IDENTITY %s', c.oid::regclass, "
    "substring(pubname from '[a-z]+$')) ELSE '' END";
constexpr std::string_view kHasChangedIdentity = "pubname ~ '_(default|nothing)$'";

// The application's statements queue behind one that waits for a lock, so it waits only briefly each time.
Async<void> run_politely(Import& import, Session& source, std::string statement, std::string what) {
    const std::string before = import.progress;
    for (Duration pause = 200ms;; pause = std::min<Duration>(2 * pause, 5s)) {
        const Status done = co_await source.run("SET LOCAL lock_timeout = '100ms'; " + statement);
        if (done || done.error().sqlstate != sql::kLockNotAvailable) {
            import.progress = before;
            co_return done;
        }
        import.progress = fmt::format("waiting for a lock on {} on the source", to_utf8(what));
        co_await pause_for(pause);
    }
}

}  // namespace

std::string publication_list(const Database& database) {
    std::vector<std::string> names;
    for (const std::string_view suffix : kPublicationSuffixes)
        names.push_back(database.staging + std::string(suffix));
    return join(names, ", ");
}

Async<void> publish(Import& import, Session& source, Database database) {
    for (const std::string_view suffix : kPublicationSuffixes)
        PGHERD_CO_CHECK(
            co_await source.run(fmt::format("CREATE PUBLICATION {}{}", database.staging, suffix)));
    PGHERD_CO_TRY(const auto tables, co_await read_tables(source, database.staging));
    std::vector<std::string> keyed;
    for (const SourceTable& table : tables) {
        if (table.late != SourceTable::Late::no) continue;
        if (!table.lacks_identity) {
            keyed.push_back("ONLY " + table.name);
            continue;
        }
        PGHERD_CO_CHECK(co_await run_politely(
            import, source,
            fmt::format(
                "ALTER TABLE ONLY {0} REPLICA IDENTITY FULL; ALTER PUBLICATION {1}_{2} ADD TABLE ONLY {0}",
                table.name, database.staging, table.had_default_identity ? "default" : "nothing"),
            "table " + table.name));
    }
    // This lock does not conflict with writes, and an autovacuum gives way to it only after a longer wait.
    for (std::size_t at = 0; at < keyed.size(); at += kTablesPerStatement) {
        const auto first = keyed.begin() + static_cast<std::ptrdiff_t>(at);
        const std::vector some(
            first, first + static_cast<std::ptrdiff_t>(std::min(kTablesPerStatement, keyed.size() - at)));
        PGHERD_CO_CHECK(co_await source.run(
            fmt::format("ALTER PUBLICATION {} ADD TABLE {}", database.staging, join(some, ", ")), kNoLimit));
    }
    co_return Status{};
}

Async<std::vector<std::string>> identity_restorations(Session& source, Database database) {
    return source.column(fmt::format("SELECT {} FROM {} AND {}", kRestoreIdentity, published_tables(database),
                                     kHasChangedIdentity));
}

Async<void> unpublish_keyless(Session& source, Database database) {
    PGHERD_CO_TRY(const auto statements,
                  co_await source.column(fmt::format("SELECT {} FROM {} AND {}", kLeavePublication,
                                                     published_tables(database), kLacksIdentity)));
    if (statements.empty()) co_return Status{};
    co_return co_await source.run("SET LOCAL lock_timeout = '2s'; " + join(statements, "; "));
}

Async<void> unpublish(Import& import, Session& source, Database database) {
    PGHERD_CO_CHECK(co_await source.run("DROP PUBLICATION IF EXISTS " + database.staging));
    PGHERD_CO_TRY(const sql::Table changed,
                  co_await source.query(
                      fmt::format("SELECT c.oid::regclass AS name, {} || '; ' || {} AS statement FROM {}",
                                  kRestoreIdentity, kLeavePublication, published_tables(database))));
    for (std::size_t row = 0; row < changed.rows.size(); ++row)
        PGHERD_CO_CHECK(co_await run_politely(import, source, changed.at(row, "statement"),
                                              "table " + changed.at(row, "name")));
    co_return co_await source.run("DROP PUBLICATION IF EXISTS " + publication_list(database));
}

std::string manual_removal(const Database& database) {
    return fmt::format(
        "In database \"{0}\", note the tables of the publications {1}_default and {1}_nothing, run \"DROP "
        "PUBLICATION {2}\", and then set their REPLICA IDENTITY back to DEFAULT or NOTHING.",
        database.name, database.staging, publication_list(database));
}

Async<void> create_slot(Import& import, Session& source, Database database) {
    const Sides sides = import.sides();
    PGHERD_CO_TRY(Session sender, co_await sides.sender(database.name));
    PGHERD_CO_TRY(
        const sql::Table slot,
        co_await sender.query(
            fmt::format("CREATE_REPLICATION_SLOT {} LOGICAL pgoutput EXPORT_SNAPSHOT", database.staging),
            kNoLimit));
    co_return co_await source.run(
        "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT " +
        quote_literal(slot.at(0, "snapshot_name")));
}

std::string slot_names(const std::vector<Database>& databases) {
    std::vector<std::string> names;
    for (const Database& database : databases) names.push_back(database.staging);
    return name_array(names);
}

// The subscription may connect again between the two statements.
Async<void> drop_slots(Session& source, std::vector<Database> databases) {
    const std::string slots = "pg_replication_slots WHERE slot_name = ANY (" + slot_names(databases) + ")";
    for (int attempt = 1;; ++attempt) {
        PGHERD_CO_CHECK(co_await source.terminate(fmt::format("pid IN (SELECT active_pid FROM {})", slots)));
        const Status dropped =
            co_await source.run("SELECT pg_drop_replication_slot(slot_name) FROM " + slots);
        if (dropped || dropped.error().sqlstate != sql::kObjectInUse || attempt == 10) co_return dropped;
        co_await pause_for(50ms);
    }
}

}  // namespace pgherd::importing
