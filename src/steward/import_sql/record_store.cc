#include "steward/import_sql/record_store.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/sql/import_names.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {
namespace {

// In the database postgres. It has one row.
constexpr const char* kImportState = "pgherd_import.state";

// A table that somebody else has created must not give orders to the steward.
Async<bool> has_state(Session& session) {
    PGHERD_CO_TRY(const std::string trusted,
                  co_await session.value(fmt::format("SELECT rolsuper FROM pg_class c JOIN pg_roles r ON "
                                                     "r.oid = relowner WHERE c.oid = to_regclass('{}')",
                                                     kImportState)));
    co_return trusted == "t";
}

// For postgres/sql/import_names.h.
std::string announcement(const Record& record) {
    std::string text =
        "pgherd keeps the state of its import here. The databases that it has not opened follow.";
    const std::string_view state = record.keeps_databases_closed() ? sql::kImporting
                                   : record.holds_names            ? sql::kImportAbandoned
                                                                   : sql::kImportCancelled;
    if (record.phase != Phase::opened && record.operation.state != api::OperationState::done)
        for (const Database& database : record.databases)
            text += fmt::format("\n{} {}", state, database.target);
    return fmt::format("COMMENT ON SCHEMA {} IS {}", kPrefix, quote_literal(text));
}

Async<Session> open_ledger(const steward::Tools& tools) {
    const Sides sides(tools, {}, "pgherd steward");
    co_return co_await sides.cluster();
}

Async<Record> read_record(Session& session, std::string_view lock) {
    PGHERD_CO_TRY(const bool exists, co_await has_state(session));
    if (!exists) co_return Record{};
    PGHERD_CO_TRY(const std::string text,
                  co_await session.value(fmt::format("SELECT record FROM {} {}", kImportState, lock)));
    co_return parse_as<Record>(text).value_or(Record{});
}

}  // namespace

Async<Record> SqlRecordStore::read() {
    PGHERD_CO_TRY(Session session, co_await open_ledger(tools_));
    co_return co_await read_record(session, "");
}

Async<Record> SqlRecordStore::write(std::function<Status(Record&)> edit, std::string statements) {
    PGHERD_CO_TRY(Session session, co_await open_ledger(tools_));
    PGHERD_CO_CHECK(co_await session.run("BEGIN; SET LOCAL synchronous_commit = on"));
    PGHERD_CO_TRY(const bool exists, co_await has_state(session));
    if (!exists)
        PGHERD_CO_CHECK(co_await session.run(fmt::format(
            "CREATE SCHEMA {0}; CREATE TABLE {1} (record text NOT NULL); INSERT INTO {1} VALUES ('{{}}')",
            kPrefix, kImportState)));
    PGHERD_CO_TRY(Record next, co_await read_record(session, "FOR UPDATE"));
    PGHERD_CO_CHECK(edit(next));
    PGHERD_CO_CHECK(
        co_await session.run(fmt::format("{}; UPDATE {} SET record = {}; {}; COMMIT", statements,
                                         kImportState, quote_literal(write_json(next)), announcement(next))));
    co_return next;
}

}  // namespace pgherd::importing
