#include "steward/import_sql/subscribed_copy.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_sql/builder.h"
#include "steward/import_sql/publication.h"
#include "steward/import_sql/source_schema.h"

namespace pgherd::importing {
namespace {

// The worker confirms positions without changes to the slot alone.
Async<std::string> stop_subscription(Session& source, Session& inside, const Database& database) {
    const std::string& name = database.staging;
    PGHERD_CO_TRY(const std::string oid, co_await inside.value(fmt::format(
                                             "SELECT oid FROM pg_subscription WHERE subname = '{}'", name)));
    if (oid.empty()) co_return "";
    PGHERD_CO_CHECK(co_await inside.run(fmt::format("ALTER SUBSCRIPTION {} DISABLE", name)));
    PGHERD_CO_CHECK(co_await inside.terminate(
        fmt::format("pid IN (SELECT pid FROM pg_stat_subscription WHERE subid = {})", oid)));
    PGHERD_CO_CHECK(co_await free_slots(source, {database}));
    PGHERD_CO_TRY(const std::string applied,
                  co_await inside.value(fmt::format(
                      "SELECT coalesce(pg_replication_origin_progress('pg_{}', true), '0/0')", oid)));
    co_return co_await source.value(fmt::format(
        "SELECT greatest(confirmed_flush_lsn, '{}') FROM pg_replication_slots WHERE slot_name = '{}'",
        applied, name));
}

// With the keys and the OIDs that the same objects have on the source.
Async<Schema> schema_of_copy(const Transfer& transfer, Session& inside, const Database& database,
                             const SourceSchema& source) {
    for (const SchemaObject& object : source.objects)
        if (object.kind == "OWN PATH") static_cast<void>(co_await inside.run(object.create));
    PGHERD_CO_TRY(auto login, transfer.tools.superuser_login(database.staging, transfer.application));
    PGHERD_CO_TRY(const auto entries, co_await dump_schema(transfer, std::move(login),
                                                           {fmt::format("--exclude-schema={}", kPrefix)}));
    std::map<std::string_view, const SourceTable*> by_name;
    for (const SourceTable& table : source.tables) by_name[table.name] = &table;
    SchemaFacts facts;
    PGHERD_CO_TRY(const auto tables, co_await read_tables(inside, transfer.record));
    for (const SourceTable& table : tables)
        if (const auto twin = by_name.find(table.name); twin != by_name.end())
            facts.tables[table.oid] = {twin->second->incarnation,
                                       twin->second->late == SourceTable::Late::no};
    std::map<std::string, std::string> oids;
    for (const SchemaObject& object : source.objects) oids[object.key] = object.table;
    Schema schema = schema_of(entries, facts);
    for (SchemaObject& object : schema) object.table = oids[object.key];
    co_return schema;
}

// A table without a membership counts as stale. The snapshot sees nothing.
Async<std::string> table_rows(Session& source, const Database& database, const SourceSchema& wanted,
                              const Schema& present) {
    std::set<std::string> kept;
    for (const SchemaObject& object : present)
        if (object.kind == "TABLE") kept.insert(object.table);
    PGHERD_CO_TRY(Memberships memberships, co_await read_memberships(source, database));
    std::string statements;
    for (const SourceTable& table : wanted.tables)
        if (table.late == SourceTable::Late::no && kept.contains(table.oid))
            statements += fmt::format(
                "INSERT INTO pgherd_import.tables VALUES ({}, {}, 'copied', NULL, {}, '1:1:', '0/0');",
                table.oid, quote_literal(table.name), memberships.emplace(table.oid, "0").first->second);
    co_return statements;
}

}  // namespace

Async<bool> take_over_subscribed_copy(const Transfer& transfer, Session& source, Session& inside,
                                      Database database, Origin origin) {
    PGHERD_CO_TRY(const std::string position, co_await stop_subscription(source, inside, database));
    if (position.empty()) co_return false;
    PGHERD_CO_TRY(const Names absent, co_await missing_tablespaces(source, inside));
    PGHERD_CO_TRY(const SourceSchema wanted,
                  co_await read_source_schema(transfer, source, database, absent.empty()));
    PGHERD_CO_CHECK(co_await source.run("COMMIT"));
    PGHERD_CO_TRY(const Schema present, co_await schema_of_copy(transfer, inside, database, wanted));
    PGHERD_CO_TRY(const std::string tables, co_await table_rows(source, database, wanted, present));
    Names keys;
    for (const SchemaObject& object : present) keys.push_back(object.key);
    PGHERD_CO_CHECK(
        co_await inside.run(fmt::format("DROP SCHEMA pgherd_import CASCADE; {}; UPDATE pgherd_import.copy "
                                        "SET schema = '{}'; INSERT INTO pgherd_import.objects "
                                        "SELECT DISTINCT unnest('{{{}}}'::text[]), true; {}",
                                        bookkeeping_statements(origin.name, origin.timeline, position),
                                        schema_text(present), join(keys, ","), tables)));
    PGHERD_CO_CHECK(co_await drop_subscription(inside, database.staging));
    co_return true;
}

Async<void> drop_subscription(Session& inside, std::string name) {
    PGHERD_CO_TRY(
        const std::string exists,
        co_await inside.value("SELECT oid FROM pg_subscription WHERE subname = " + quote_literal(name)));
    if (exists.empty()) co_return Status{};
    PGHERD_CO_CHECK(co_await inside.run(
        fmt::format("ALTER SUBSCRIPTION {0} DISABLE; ALTER SUBSCRIPTION {0} SET (slot_name = NONE)", name)));
    co_return co_await inside.run("DROP SUBSCRIPTION " + name);
}

}  // namespace pgherd::importing
