#include "steward/import_sql/extensions.h"

#include "steward/import_sql/unreplicated.h"

namespace pgherd::importing {

// A failed COPY spoils its sessions, so these are not the caller's.
Async<Failures> copy_extension_tables(const Transfer& transfer, Database database,
                                      const SourceSchema& schema) {
    Failures failures;
    Link link;
    for (const SourceTable& table : schema.tables) {
        if (table.late != SourceTable::Late::of_extension) continue;
        if (!link.target.ok()) {
            PGHERD_CO_TRY(link, co_await transfer.link(database, schema.settings));
        }
        const std::vector one{table};
        const Status copied = co_await copy_late_tables(link.source, link.target, one);
        if (copied) continue;
        if (copied.error().code != ErrorCode::failed) co_return std::unexpected(copied.error());
        failures[table.name] = copied.error().message;
        link = {};
    }
    co_return failures;
}

Async<void> create_extensions_and_tables(const Transfer& transfer, Database database,
                                         const SourceSchema& schema, SchemaBuilder& builder) {
    PGHERD_CO_CHECK(co_await builder.create(Stage::before_rows, [](const SchemaObject& object) {
        return object.kind == "SCHEMA" || object.kind == "EXTENSION";
    }));
    PGHERD_CO_CHECK(co_await copy_extension_tables(transfer, std::move(database), schema));
    co_return co_await builder.create(Stage::before_rows, [](const SchemaObject&) { return true; });
}

}  // namespace pgherd::importing
