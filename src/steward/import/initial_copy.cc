#include "steward/import/initial_copy.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"
#include "steward/import/functions.h"
#include "steward/import/publication.h"
#include "steward/import/schema_archive.h"
#include "steward/import/staging.h"
#include "steward/import/subscription.h"
#include "steward/import/unreplicated.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

Async<SchemaDigest> digest_with_tables(const Import& import, SchemaArchive& archive,
                                       const std::vector<SourceTable>& tables) {
    PGHERD_CO_TRY(SchemaDigest digest, co_await archive.digest());
    for (const SourceTable& table : tables)
        digest.add("TABLE " + table.name, fmt::format("{} {}", table.incarnation, table.published));
    // pg_upgrade leaves a subscription without its position.
    digest.add("the cluster's major version", std::to_string(import.tools.data_major()));
    co_return digest;
}

class InitialCopy {
  public:
    InitialCopy(Import& import, Database database)
        : import_(import),
          online_(!import.record().offline),
          link_{database},
          archive_(import, std::move(database)) {}

    Async<void> run() {
        tell("preparing the copy");
        PGHERD_CO_CHECK(co_await drop_staging(import_, link_.database));
        PGHERD_CO_TRY(link_.source, co_await import_.source(link_.database.name));
        PGHERD_CO_CHECK(co_await (online_ ? begin_with_slot() : begin_without_slot()));
        if (const Status copied = co_await copy_snapshot(); !copied) {
            // Whatever else fails once the snapshot is lost, the broken link is the cause.
            if (link_.source.ok()) PGHERD_CO_CHECK(co_await link_.source.run("ROLLBACK"));
            co_return copied;
        }
        PGHERD_CO_CHECK(co_await link_.source.run("COMMIT"));
        PGHERD_CO_CHECK(co_await copy_sequences(link_));
        tell("building the indexes and constraints");
        PGHERD_CO_CHECK(co_await archive_.restore_the_rest(tablespaces_));
        if (!online_) co_return Status{};
        restorations_.push_back("DROP PUBLICATION IF EXISTS " + publication_list(link_.database));
        for (const std::string& statement : restorations_)
            PGHERD_CO_CHECK(co_await link_.target.run(statement));
        PGHERD_CO_TRY(SchemaDigest digest, co_await digest_with_tables(import_, archive_, tables_));
        co_return co_await subscribe(import_, link_, std::move(digest));
    }

  private:
    void tell(std::string_view doing) {
        import_.progress = fmt::format("{} of \"{}\"", doing, link_.database.name);
    }

    Async<void> begin_with_slot() {
        const Database& database = link_.database;
        PGHERD_CO_CHECK(co_await drop_slots(link_.source, {database}));
        PGHERD_CO_CHECK(co_await unpublish(import_, link_.source, database));
        PGHERD_CO_CHECK(co_await import_.ledger.change_database(database.staging,
                                                                [](Database& one) { one.published = true; }));
        PGHERD_CO_CHECK(co_await publish(import_, link_.source, database));
        tell("waiting for the source's open transactions to end, before the copy");
        PGHERD_CO_CHECK(co_await create_slot(import_, link_.source, database));
        PGHERD_CO_TRY(tables_, co_await read_tables(link_.source, database.staging));
        for (const SourceTable& table : tables_)
            if (table.published != (table.late == SourceTable::Late::no))
                co_return fail(
                    fmt::format("table {} was created or changed while the copy was being prepared",
                                to_utf8(table.name)));
        PGHERD_CO_TRY(restorations_, co_await identity_restorations(link_.source, database));
        co_return Status{};
    }

    // A table that is truncated or rewritten looks empty to an older snapshot, and nothing would correct
    // that.
    Async<void> begin_without_slot() {
        PGHERD_CO_CHECK(co_await link_.source.run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"));
        PGHERD_CO_TRY(tables_, co_await read_tables(link_.source, link_.database.staging));
        std::string locks;
        for (const SourceTable& table : tables_)
            locks += fmt::format("LOCK TABLE ONLY {} IN ACCESS SHARE MODE; ", table.name);
        co_return co_await link_.source.run(std::move(locks), kNoLimit);
    }

    Async<void> copy_snapshot() {
        tell("copying the schema");
        PGHERD_CO_TRY(snapshot_, co_await link_.source.value("SELECT pg_export_snapshot()"));
        PGHERD_CO_CHECK(co_await archive_.dump(link_.source, snapshot_));
        PGHERD_CO_CHECK(co_await create_staging(import_, link_.source, link_.database));
        PGHERD_CO_TRY(link_.target, co_await import_.cluster(link_.database.staging));
        PGHERD_CO_TRY(const auto missing, co_await missing_tablespaces(link_.source, link_.target));
        tablespaces_ = missing.empty();
        PGHERD_CO_CHECK(co_await archive_.restore_tables(tablespaces_));
        PGHERD_CO_CHECK(co_await lend_search_path(link_));
        copied_.assign(tables_.size(), 0);
        for (const SourceTable& table : tables_) total_ += table.bytes;
        began_ = boottime_now();
        PGHERD_CO_CHECK(co_await import_.in_parallel(
            link_.database, tables_.size(),
            [this](Link& link, std::size_t number) { return copy_table(link, number); }));
        tell("copying the large objects");
        co_return co_await copy_large_objects(link_);
    }

    // Each table has a transaction of its own, so the source's other tables are not locked. FREEZE spares the
    // cluster a second pass over the rows.
    Async<void> copy_table(Link& link, std::size_t number) {
        const SourceTable& table = tables_[number];
        count(number, 0);
        const std::string copy_in =
            table.late == SourceTable::Late::of_extension
                ? fmt::format("DELETE FROM ONLY {} {}; {}", table.name, table.filter, table.copy_in())
                : fmt::format("TRUNCATE ONLY {}; {} (FREEZE)", table.name, table.copy_in());
        const Status done = co_await link.target.copy_from(
            link.source,
            fmt::format(
                "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT '{}'; {}; COMMIT",
                snapshot_, table.copy_out()),
            "SET synchronous_commit = off; " + copy_in,
            [&](std::size_t bytes) { count(number, copied_[number] + static_cast<std::int64_t>(bytes)); });
        if (!done)
            co_return std::unexpected(with_context(done.error(), "cannot copy table " + to_utf8(table.name)));
        count(number, table.bytes);
        co_return Status{};
    }

    // A table's text is about as long as its files.
    void count(std::size_t number, std::int64_t bytes) {
        bytes = std::min(bytes, tables_[number].bytes);
        done_ += bytes - std::exchange(copied_[number], bytes);
        import_.progress =
            fmt::format("copying \"{}\": {} of {} ({}%){}", link_.database.name, size_text(done_),
                        size_text(total_), total_ > 0 ? 100 * done_ / total_ : 100,
                        time_left(done_, total_ - done_, boottime_now() - began_));
    }

    Import& import_;
    bool online_;
    Link link_;  // its source holds the snapshot
    SchemaArchive archive_;
    std::string snapshot_;
    std::vector<SourceTable> tables_;
    std::vector<std::string> restorations_;  // undo in the copy what the import has changed on the source
    bool tablespaces_ = false;
    std::vector<std::int64_t> copied_;  // bytes, by table
    std::int64_t done_ = 0;
    std::int64_t total_ = 0;
    Instant began_;
};

}  // namespace

Async<void> copy_database(Import& import, Database database) {
    InitialCopy copy(import, std::move(database));
    co_return co_await copy.run();
}

// Autovacuum never analyzes a partitioned table. Analyzing one also analyzes its partitions.
Async<void> analyze_database(Import& import, Link& link) {
    PGHERD_CO_TRY(const auto names,
                  co_await link.target.column(std::string(kWithRelations) +
                                              "SELECT name FROM relations WHERE relkind IN ('r', 'p') AND "
                                              "NOT relispartition ORDER BY relpages DESC"));
    co_return co_await import.in_parallel(link.database, names.size(), [&](Link& own, std::size_t number) {
        import.progress =
            fmt::format("analyzing \"{}\": {} of {} tables", link.database.name, number, names.size());
        return own.target.run("SET synchronous_commit = off; ANALYZE " + names[number], kNoLimit);
    });
}

Async<SchemaDigest> current_schema(Import& import, Link& link) {
    SchemaArchive archive(import, link.database);
    PGHERD_CO_CHECK(co_await archive.dump(link.source, ""));
    PGHERD_CO_TRY(const auto tables, co_await read_tables(link.source, link.database.staging));
    co_return co_await digest_with_tables(import, archive, tables);
}

Async<std::vector<std::string>> missing_tablespaces(Session& source, Session& cluster) {
    PGHERD_CO_TRY(const auto used,
                  co_await source.column(
                      "SELECT spcname FROM pg_tablespace WHERE oid IN (SELECT reltablespace FROM pg_class)"));
    co_return co_await cluster.column(
        fmt::format("SELECT unnest({}) EXCEPT SELECT spcname FROM pg_tablespace", name_array(used)));
}

}  // namespace pgherd::importing
