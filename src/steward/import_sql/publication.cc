#include "steward/import_sql/publication.h"

#include <algorithm>
#include <array>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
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

// The source's event triggers may rely on the usual path. All names in these statements have their schema.
constexpr std::string_view kUsualPath = "SET LOCAL search_path TO DEFAULT; ";

// The transactions that have written to these tables, and are not over yet. A prepared one has no process.
constexpr std::string_view kWriters = R"(
WITH locks AS MATERIALIZED (TABLE pg_locks)
SELECT DISTINCT own.transactionid::text FROM locks own JOIN locks held USING (virtualtransaction)
WHERE own.locktype = 'transactionid' AND own.mode = 'ExclusiveLock' AND held.granted AND held.relation = ANY ('{{{}}}')
  AND held.mode NOT IN ('AccessShareLock', 'RowShareLock', 'ShareUpdateExclusiveLock')
  AND held.database = (SELECT oid FROM pg_database WHERE datname = current_database()))";
constexpr std::string_view kOneOfWriters = R"(
SELECT coalesce('process ' || pid, 'the prepared transaction ' || quote_literal(gid)) FROM pg_locks
LEFT JOIN pg_prepared_xacts ON transaction = transactionid WHERE granted AND transactionid::text = ANY ('{{{}}}') LIMIT 1)";

// The application's statements queue behind one that waits for a lock, so it waits only briefly each time.
Async<void> run_politely(Progress& progress, Session& source, std::string statement, std::string what) {
    const std::string before = progress.text();
    for (Duration pause = 200ms;; pause = std::min<Duration>(2 * pause, 5s)) {
        const Status done =
            co_await source.run(fmt::format("{}SET LOCAL lock_timeout = '100ms'; {}", kUsualPath, statement));
        if (done || done.error().sqlstate != sql::kLockNotAvailable) {
            progress.tell(before);
            co_return done;
        }
        progress.wait(fmt::format("waiting for a lock on {} on the source", to_utf8(what)),
                      "It has no key, and needs REPLICA IDENTITY FULL during the import. End the "
                      "transactions that use it.");
        co_await pause_for(pause);
    }
}

// A refusal concerns only its table.
Status note_refusal(Status done, const std::string& table, Failures& failures) {
    if (done || done.error().code != ErrorCode::failed) return done;
    failures[table] = done.error().message;
    return {};
}

// The statement's lock does not conflict with writes, but an autovacuum gives way to it only after a while.
// If a batch times out or is refused, each of its tables is tried alone and without a time limit.
Async<void> alter_publication(Session& source, std::string statement, Names tables, Failures& failures) {
    std::erase_if(tables, [&](const std::string& table) { return failures.contains(table); });
    const auto for_tables = [&](std::span<const std::string> some) {
        return std::string(kUsualPath) +
               fmt::format(fmt::runtime(statement), fmt::format("ONLY {}", fmt::join(some, ", ONLY ")));
    };
    for (std::size_t at = 0; at < tables.size(); at += kTablesPerStatement) {
        const auto some = std::span(tables).subspan(at, std::min(kTablesPerStatement, tables.size() - at));
        const Status done = co_await source.run(std::string(kBriefLockWaits) + for_tables(some), kNoLimit);
        if (done) continue;
        if (!source.ok()) co_return done;
        for (const std::string& table : some)
            PGHERD_CO_CHECK(
                note_refusal(co_await source.run(for_tables({&table, 1}), kNoLimit), table, failures));
    }
    co_return Status{};
}

Async<void> await_writers(Progress& progress, Session& source, std::string oids) {
    PGHERD_CO_TRY(const Names writers, co_await source.column(fmt::format(kWriters, oids)));
    for (Duration pause = 5ms; !writers.empty(); pause = std::min<Duration>(2 * pause, 1s)) {
        PGHERD_CO_TRY(const std::string one,
                      co_await source.value(fmt::format(kOneOfWriters, join(writers, ","))));
        if (one.empty()) break;
        progress.wait(
            fmt::format("waiting for {} on the source, which has written to a table that is to be copied",
                        to_utf8(one)),
            "The import continues once that transaction has ended.");
        co_await pause_for(pause);
    }
    co_return Status{};
}

}  // namespace

std::string publication_list(const Database& database) {
    std::vector<std::string> names;
    for (const std::string_view suffix : kPublicationSuffixes)
        names.push_back(database.staging + std::string(suffix));
    return join(names, ", ");
}

// Event triggers also fire for a table that does not exist, and that needs no lock.
Async<void> try_publishing(Session& source, Database database, bool alters_tables) {
    const std::string alter =
        fmt::format("ALTER TABLE IF EXISTS {0}.{0} REPLICA IDENTITY FULL", database.staging);
    const Status tried =
        co_await source.run(fmt::format("BEGIN; {0}CREATE PUBLICATION {1}; ALTER PUBLICATION {1} SET "
                                        "(publish = 'insert'); DROP PUBLICATION {1}; {2}",
                                        kUsualPath, database.staging, alters_tables ? alter : ""));
    PGHERD_CO_CHECK(co_await source.run("ROLLBACK"));
    co_return tried;
}

// A transaction that wrote to a table before it was published is incomplete in the slot, so the copy must see
// it. Before the minor releases of May 2025, decoding it also left the table marked as unpublished, until the
// next change of its membership.
Async<Failures> publish_tables(const Transfer& transfer, Session& source, Database database,
                               std::vector<const SourceTable*> tables) {
    PGHERD_CO_CHECK(co_await unpublish_keyless(source, database));
    Names oids;
    for (const SourceTable* table : tables) oids.push_back(table->oid);
    PGHERD_CO_TRY(const sql::Table found, co_await source.query(fmt::format(
                                              "SELECT c.oid, c.oid::regclass AS name, {} AS lacks_identity, "
                                              "relreplident, (SELECT pubname FROM pg_publication p "
                                              "JOIN pg_publication_rel ON prpubid = p.oid WHERE "
                                              "prrelid = c.oid AND starts_with(pubname, '{}')) FROM "
                                              "pg_class c WHERE c.oid = ANY ('{{{}}}')",
                                              kLacksIdentity, database.staging, join(oids, ","))));
    Failures failures;
    Names keyed;
    std::map<std::string, Names> members;  // by publication
    for (std::size_t row = 0; row < found.rows.size(); ++row) {
        const std::string name = found.at(row, "name");
        std::string publication = found.at(row, "pubname");
        if (publication.empty() && found.at(row, "lacks_identity") == "t") {
            publication = database.staging + (found.at(row, "relreplident") == "d" ? "_default" : "_nothing");
            const Status done = co_await run_politely(
                transfer.progress, source,
                fmt::format(
                    "ALTER TABLE ONLY {0} REPLICA IDENTITY FULL; ALTER PUBLICATION {1} ADD TABLE ONLY {0}",
                    name, publication),
                "table " + name);
            PGHERD_CO_CHECK(note_refusal(done, name, failures));
            continue;
        }
        if (publication.empty()) keyed.push_back(name);
        members[publication.empty() ? database.staging : publication].push_back(name);
    }
    PGHERD_CO_CHECK(co_await alter_publication(
        source, "ALTER PUBLICATION " + database.staging + " ADD TABLE {0}", keyed, failures));
    PGHERD_CO_CHECK(co_await await_writers(transfer.progress, source, join(oids, ",")));
    for (const auto& [publication, names] : members)
        PGHERD_CO_CHECK(co_await alter_publication(
            source,
            fmt::format("ALTER PUBLICATION {0} DROP TABLE {{0}}; ALTER PUBLICATION {0} ADD TABLE {{0}}",
                        publication),
            names, failures));
    Failures by_oid;
    for (std::size_t row = 0; row < found.rows.size(); ++row)
        if (const auto failure = failures.find(found.at(row, "name")); failure != failures.end())
            by_oid[found.at(row, "oid")] = failure->second;
    co_return by_oid;
}

Async<Memberships> read_memberships(Session& source, Database database) {
    PGHERD_CO_TRY(
        const sql::Table rows,
        co_await source.query("SELECT prrelid, pg_publication_rel.oid FROM " + published_tables(database)));
    Memberships memberships;
    for (std::size_t row = 0; row < rows.rows.size(); ++row)
        memberships[rows.at(row, "prrelid")] = rows.at(row, "oid");
    co_return memberships;
}

Async<void> unpublish_keyless(Session& source, Database database) {
    PGHERD_CO_TRY(const auto statements,
                  co_await source.column(fmt::format("SELECT {} FROM {} AND {}", kLeavePublication,
                                                     published_tables(database), kLacksIdentity)));
    if (statements.empty()) co_return Status{};
    co_return co_await source.run(
        fmt::format("{}SET LOCAL lock_timeout = '2s'; {}", kUsualPath, join(statements, "; ")));
}

Async<void> unpublish_all(const Transfer& transfer, Session& source, Database database) {
    PGHERD_CO_CHECK(
        co_await source.run(fmt::format("{}DROP PUBLICATION IF EXISTS {}", kUsualPath, database.staging)));
    PGHERD_CO_TRY(const sql::Table changed,
                  co_await source.query(
                      fmt::format("SELECT c.oid::regclass AS name, {} || '; ' || {} AS statement FROM {}",
                                  kRestoreIdentity, kLeavePublication, published_tables(database))));
    for (std::size_t row = 0; row < changed.rows.size(); ++row)
        PGHERD_CO_CHECK(co_await run_politely(transfer.progress, source, changed.at(row, "statement"),
                                              "table " + changed.at(row, "name")));
    co_return co_await source.run(
        fmt::format("{}DROP PUBLICATION IF EXISTS {}", kUsualPath, publication_list(database)));
}

std::string manual_removal(const Database& database) {
    return fmt::format(
        "In database \"{0}\", note the tables of the publications {1}_default and {1}_nothing, run \"DROP "
        "PUBLICATION {2}\", and then set their REPLICA IDENTITY back to DEFAULT or NOTHING.",
        database.name, database.staging, publication_list(database));
}

// pgoutput looks the publications up as of each change, so they must be older than the slot.
Async<Lsn> renew_slot(const Transfer& transfer, Session& source, Database database) {
    PGHERD_CO_CHECK(co_await drop_slots(source, {database}));
    PGHERD_CO_CHECK(co_await unpublish_all(transfer, source, database));
    for (const std::string_view suffix : kPublicationSuffixes)
        PGHERD_CO_CHECK(co_await source.run(
            fmt::format("{}CREATE PUBLICATION {}{}", kUsualPath, database.staging, suffix)));
    transfer.progress.wait(
        fmt::format("waiting for the source's open transactions to end, before the copy of \"{}\"",
                    database.name),
        "A replication slot needs the end of all transactions that have written, in any database.");
    PGHERD_CO_TRY(const std::string position,
                  co_await source.value(
                      fmt::format("SELECT lsn FROM pg_create_logical_replication_slot('{}', 'pgoutput')",
                                  database.staging),
                      kNoLimit));
    co_return parse_lsn(position);
}

Async<void> advance_slot(Session& source, Database database, Lsn position) {
    PGHERD_CO_CHECK(co_await free_slots(source, {database}));
    co_return co_await source.run(fmt::format("SELECT pg_replication_slot_advance(slot_name, '{0}') FROM "
                                              "pg_replication_slots WHERE slot_name = "
                                              "'{1}' AND confirmed_flush_lsn < '{0}'",
                                              to_string(position), database.staging),
                                  kNoLimit);
}

// The commit also flushes those before it that were asynchronous.
Async<Lsn> mark_wal(Session& source) {
    PGHERD_CO_TRY(const std::string mark,
                  co_await source.value("SELECT pg_logical_emit_message(true, 'pgherd', ''::text)"));
    co_return parse_lsn(mark);
}

// After a broken link, the former WAL sender would keep the slot until its own timeout. A process leaves
// pg_stat_activity before it releases its slot.
Async<void> free_slots(Session& source, std::vector<Database> databases) {
    for (const Instant deadline = after(kPatience);; co_await pause_for(5ms)) {
        PGHERD_CO_TRY(
            const Names users,
            co_await source.column(fmt::format(
                "SELECT active_pid, pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE "
                "slot_name = ANY ({}) AND active",
                slot_names(databases))));
        if (users.empty()) co_return Status{};
        if (boottime_now() > deadline)
            co_return fail(ErrorCode::timeout,
                           fmt::format("on the source: process {} does not release the replication slot",
                                       users.front()));
    }
}

std::string slot_names(const std::vector<Database>& databases) {
    std::vector<std::string> names;
    for (const Database& database : databases) names.push_back(database.staging);
    return name_array(names);
}

// The stream may connect again between the two statements.
Async<void> drop_slots(Session& source, std::vector<Database> databases) {
    const std::string slots = "pg_replication_slots WHERE slot_name = ANY (" + slot_names(databases) + ")";
    for (int attempt = 1;; ++attempt) {
        PGHERD_CO_CHECK(co_await free_slots(source, databases));
        const Status dropped =
            co_await source.run("SELECT pg_drop_replication_slot(slot_name) FROM " + slots);
        if (dropped || dropped.error().sqlstate != sql::kObjectInUse || attempt == 10) co_return dropped;
        co_await pause_for(50ms);
    }
}

}  // namespace pgherd::importing
