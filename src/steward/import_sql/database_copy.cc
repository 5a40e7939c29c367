#include "steward/import_sql/database_copy.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import_plan/schema_changes.h"
#include "steward/import_sql/applier.h"
#include "steward/import_sql/builder.h"
#include "steward/import_sql/compare.h"
#include "steward/import_sql/extensions.h"
#include "steward/import_sql/publication.h"
#include "steward/import_sql/salvage.h"
#include "steward/import_sql/staging.h"
#include "steward/import_sql/standing.h"
#include "steward/import_sql/table_copy.h"
#include "steward/import_sql/unreplicated.h"

namespace pgherd::importing {
namespace {

constexpr std::int64_t kBytesComparedAgain = std::int64_t{128} << 20U;  // the smallest tables, for a cut-over
constexpr Duration kShortestRetryOfObjects = std::chrono::seconds(10);
constexpr int kWaitPerTimeOfObjects = 10;

class SqlCopy final : public DatabaseCopy {
  public:
    SqlCopy(const Transfer& transfer, Database database)
        : transfer_(transfer),
          database_(std::move(database)),
          builder_(transfer, database_),
          comparer_(transfer, database_) {}

    Async<Standing> resume() override {
        PGHERD_CO_TRY(source_, co_await transfer_.source(database_.name));
        PGHERD_CO_TRY(Standing standing, co_await find_standing(transfer_, source_, database_));
        if (standing.usable) PGHERD_CO_CHECK(co_await builder_.open());
        co_return standing;
    }

    Async<void> start() override {
        PGHERD_CO_CHECK(co_await start_copy(transfer_, source_, database_));
        co_return co_await builder_.open();
    }

    Async<bool> read_source() override {
        PGHERD_CO_TRY(const bool unchanged, co_await source_is_unchanged());
        // The stamp cannot watch everything, so each cut-over reads the schema at least once.
        if (std::exchange(cutover_, transfer_.record.cutover.id) == transfer_.record.cutover.id && unchanged)
            co_return false;
        if (transfer_.record.offline) {
            PGHERD_CO_CHECK(co_await source_.run("ROLLBACK"));
            PGHERD_CO_CHECK(co_await target().run(
                "UPDATE pgherd_import.tables SET state = 'copied' WHERE state IN ('proven', 'differs')"));
        }
        excluded_ = transfer_.record.excluded;
        PGHERD_CO_TRY(const Names absent, co_await missing_tablespaces(source_, target()));
        PGHERD_CO_TRY(schema_, co_await read_source_schema(transfer_, source_, database_, absent.empty()));
        // A table that is truncated or rewritten looks empty to an older snapshot.
        std::string locks(kBriefLockWaits);
        for (const SourceTable& table : schema_.tables)
            locks += fmt::format("LOCK TABLE ONLY {} IN ACCESS SHARE MODE; ", table.name);
        PGHERD_CO_CHECK(co_await source_.run(transfer_.record.offline ? locks : "COMMIT", kNoLimit));
        co_return true;
    }

    Async<bool> source_is_unchanged() override {
        if (schema_.stamp.empty() || excluded_ != transfer_.record.excluded) co_return false;
        PGHERD_CO_TRY(const std::string stamp, co_await read_stamp(source_, excluded_));
        co_return stamp == schema_.stamp;
    }

    Async<Backlog> backlog() override {
        Backlog backlog{.outdated = changes_between(builder_.schema(), schema_.objects)};
        std::set<std::string> created;
        for (const SchemaObject& object : builder_.schema()) {
            if (object.kind == "TABLE" && builder_.has(object)) created.insert(object.table);
            if (object.stage != Stage::sealing && is_due(object)) backlog.unfinished = true;
        }
        PGHERD_CO_CHECK(co_await read_states());
        std::int64_t bytes = 0;
        for (auto table = schema_.tables.rbegin(); table != schema_.tables.rend(); ++table) {
            if (table->late != SourceTable::Late::no || !created.contains(table->oid)) continue;
            const TableState& state = state_of(table->oid);
            bytes += table->bytes;
            if (state.word.empty()) backlog.missing.push_back(table->name);
            if (state.word == "stale") backlog.stale[table->name] = state.why;
            if (state.word == "copied") backlog.unproven.push_back(table->name);
            if (state.word == "differs") backlog.differing.push_back(table->name);
            if (state.word == "differs" ||
                (state.word == "proven" && (bytes <= kBytesComparedAgain || table->may_drift)))
                backlog.doubtful.push_back(table->name);
        }
        co_return backlog;
    }

    Async<void> update_schema() override {
        std::set<std::string> stale;
        for (const auto& [oid, state] : states_)
            if (state.word == "stale") stale.insert(oid);
        PGHERD_CO_CHECK(co_await builder_.adopt(schema_.objects, schema_.settings, std::move(stale)));
        PGHERD_CO_CHECK(co_await create_extensions_and_tables(transfer_, database_, schema_, builder_));
        co_return co_await create_indexes();
    }

    Async<void> publish(Names tables) override {
        PGHERD_CO_TRY(unpublished_,
                      co_await publish_tables(transfer_, source_, database_, tables_named(tables)));
        co_return Status{};
    }

    // A table that DDL has overtaken is no failure: the next round has its new definition.
    Async<Failures> copy_tables(Names names) override {
        std::vector<const SourceTable*> tables;
        Failures refused;
        for (const SourceTable* table : tables_named(names)) {
            if (const auto refusal = unpublished_.find(table->oid); refusal != unpublished_.end())
                refused[table->name] = refusal->second;
            else
                tables.push_back(table);
        }
        if (!refused.empty()) {
            PGHERD_CO_TRY(const bool unchanged, co_await source_is_unchanged());
            if (!unchanged) refused.clear();
        }
        PGHERD_CO_CHECK(co_await copy_extension_tables(transfer_, database_, schema_));
        PGHERD_CO_TRY(Failures failures,
                      co_await copy_table_rows(transfer_, database_, schema_, std::move(tables)));
        failures.merge(refused);
        PGHERD_CO_CHECK(co_await create_indexes());
        co_return failures;
    }

    Async<void> finish_schema() override {
        const Instant began = boottime_now();
        const auto due = [this](const SchemaObject& object) { return is_due(object); };
        const auto is_absent_table = [this](const SchemaObject& one) {
            return one.kind == "TABLE" && !builder_.has(one);
        };
        const auto absent = std::ranges::count_if(builder_.schema(), is_absent_table);
        PGHERD_CO_CHECK(co_await builder_.create(Stage::before_rows, due));
        if (std::ranges::count_if(builder_.schema(), is_absent_table) < absent) co_return Status{};
        const bool has_work = std::ranges::any_of(builder_.schema(), [this](const SchemaObject& object) {
            return object.stage != Stage::sealing && is_due(object);
        });
        if (has_work || !transfer_.record.database(database_.staging).copied)
            PGHERD_CO_CHECK(co_await copy_late_data(false));
        PGHERD_CO_CHECK(co_await builder_.create(Stage::index, due));
        PGHERD_CO_CHECK(co_await builder_.create(Stage::after_rows, due));
        if (has_work)
            retry_ =
                after(std::max(kShortestRetryOfObjects, kWaitPerTimeOfObjects * (boottime_now() - began)));
        PGHERD_CO_CHECK(co_await copy_views(source_, target(), created_views(), ViewChoice::absent));
        co_return co_await analyze_tables(transfer_, database_, target(), schema_.settings);
    }

    Async<std::vector<Difference>> rehearse() override {
        PGHERD_CO_TRY(const Inventory inventory, co_await builder_.try_seal(excluded_));
        co_return builder_.explain(compare_inventories(schema_.inventory, inventory), schema_.inventory);
    }

    Async<Lsn> mark() override { return mark_wal(source_); }

    Async<void> apply(ApplyObserver& observer) override {
        return apply_changes(transfer_, database_, schema_.settings, observer);
    }

    // The commit of a transaction that writes also waits for all earlier ones.
    Async<Lsn> make_durable() override {
        PGHERD_CO_TRY(Session session, co_await transfer_.cluster(database_.staging));
        PGHERD_CO_TRY(
            const std::string position,
            co_await session.value(
                "SET synchronous_commit = on; WITH all_ AS (DELETE FROM pgherd_import.positions RETURNING "
                "applied) "
                "INSERT INTO pgherd_import.positions SELECT max(applied) FROM all_ RETURNING applied",
                kNoLimit));
        co_return parse_lsn(position);
    }

    Async<void> release_wal(Lsn position) override {
        PGHERD_CO_TRY(Session session, co_await transfer_.source(database_.name));
        co_return co_await advance_slot(session, database_, position);
    }

    Async<void> take_snapshots() override { return comparer_.take_snapshots(source_, schema_); }

    Async<Names> compare(Names tables, bool first_round) override {
        PGHERD_CO_TRY(const auto equal, co_await comparer_.compare(tables_named(tables), first_round));
        std::set<std::string> proven;
        for (const SourceTable* table : equal) proven.insert(table->name);
        PGHERD_CO_CHECK(co_await set_state(equal, "proven"));
        std::erase_if(tables, [&](const std::string& name) { return proven.contains(name); });
        co_return tables;
    }

    Async<void> record_difference(Names tables, bool again) override {
        return set_state(tables_named(tables), again ? "stale" : "differs");
    }

    Async<void> copy_sequences() override { return copy_sequence_states(source_, target(), excluded_); }

    Async<void> copy_unreplicated(bool in_pause) override {
        const bool limited = !transfer_.record.offline;
        if (limited && !in_pause) {
            PGHERD_CO_TRY(auto tables, co_await read_tables(source_, transfer_.record));
            PGHERD_CO_TRY(const LateData late, co_await read_late_data(source_, std::move(tables)));
            if (const auto excess = late.excess(database_.name, transfer_.record.limits))
                co_return fail(ErrorCode::conflict, excess->text + ". " + excess->remedy);
        }
        PGHERD_CO_CHECK(co_await copy_views(
            source_, target(), created_views(), ViewChoice::refreshed,
            in_pause ? std::optional(transfer_.record.limits.max_pause_data) : std::nullopt));
        PGHERD_CO_CHECK(co_await copy_sequences());
        co_return co_await copy_late_data(true);
    }

    void limit_to(Instant deadline) override {
        source_.limit_to(deadline);
        target().limit_to(deadline);
    }

    Async<void> seal() override {
        PGHERD_CO_CHECK(co_await builder_.seal());
        builder_.close();
        co_return Status{};
    }

    Async<Names> seal_as_it_is() override {
        PGHERD_CO_CHECK(co_await reopen_staging(transfer_, database_));
        PGHERD_CO_CHECK(co_await builder_.open());
        PGHERD_CO_TRY(Names lacks, co_await salvage_copy(builder_));
        builder_.close();
        co_return lacks;
    }

    Async<void> unpublish() override { return unpublish_all(transfer_, source_, database_); }

  private:
    struct TableState {
        std::string word;  // empty if it has no rows yet
        std::string why;
    };

    Session& target() { return builder_.target(); }
    const TableState& state_of(const std::string& oid) const {
        static const TableState none;
        const auto found = states_.find(oid);
        return found == states_.end() ? none : found->second;
    }
    bool is_due(const SchemaObject& object) const {
        return builder_.is_untried(object) ||
               (builder_.has_failed(object) && boottime_now() >= retry_ && !transfer_.record.wants_cutover());
    }

    // The guard unpublishes a table that has lost its key, and so may its owner.
    Async<void> read_states() {
        Memberships published;
        if (!transfer_.record.offline) {
            PGHERD_CO_TRY(published, co_await read_memberships(source_, database_));
        }
        PGHERD_CO_TRY(
            const sql::Table rows,
            co_await target().query("SELECT source, state, why, membership FROM pgherd_import.tables"));
        states_.clear();
        for (std::size_t row = 0; row < rows.rows.size(); ++row) {
            const std::string table = rows.at(row, "source");
            const std::string membership = rows.at(row, "membership");
            states_[table] =
                membership.empty() || published[table] == membership
                    ? TableState{rows.at(row, "state"), base64_decode(rows.at(row, "why")).value_or("")}
                    : TableState{"stale", "on the source: it has left the import's publication"};
        }
        co_return Status{};
    }

    // Changes are applied by searching for their rows, so this must not wait for finish_schema(). That tries
    // again a unique index for which the rows are not current enough yet.
    Async<void> create_indexes() {
        PGHERD_CO_CHECK(co_await read_states());
        std::set<const SchemaObject*> indexes;
        for (const SchemaObject& one : builder_.schema())
            if (one.stage == Stage::index && builder_.is_untried(one) && !state_of(one.table).word.empty())
                indexes.insert(&one);
        PGHERD_CO_CHECK(co_await builder_.create(
            Stage::index, [&](const SchemaObject& one) { return indexes.contains(&one); }));
        for (const SchemaObject* index : indexes) builder_.forget_failure(*index);
        co_return Status{};
    }

    // The largest first.
    std::vector<const SourceTable*> tables_named(const Names& names) const {
        const std::set<std::string_view> wanted(names.begin(), names.end());
        std::vector<const SourceTable*> tables;
        for (const SourceTable& table : schema_.tables)
            if (wanted.contains(table.name)) tables.push_back(&table);
        return tables;
    }

    Names created_views() const {
        Names oids;
        for (const SchemaObject& object : builder_.schema())
            if (object.kind == "MATERIALIZED VIEW" && builder_.has(object)) oids.push_back(object.table);
        return oids;
    }

    Async<void> set_state(std::vector<const SourceTable*> tables, std::string_view word) {
        Names oids;
        for (const SourceTable* table : tables) oids.push_back(table->oid);
        co_return co_await target().run(
            fmt::format("UPDATE pgherd_import.tables SET state = '{}', why = '{}' WHERE source = ANY "
                        "('{{{}}}') AND state <> 'stale'",
                        word, base64_encode("its rows differ from the source's"), join(oids, ",")));
    }

    // The large objects of an offline import may be many, so they are copied only once.
    Async<void> copy_late_data(bool for_opening) {
        PGHERD_CO_CHECK(co_await copy_late_tables(source_, target(), schema_.tables));
        if (transfer_.record.offline && !for_opening) co_return Status{};
        co_return co_await copy_large_objects(source_, target());
    }

    const Transfer& transfer_;
    Database database_;
    Session source_;  // offline, it holds the snapshot
    SchemaBuilder builder_;
    RowComparer comparer_;
    SourceSchema schema_;
    Exclusions excluded_;                       // with which it was read
    std::string cutover_;                       // the ID of the latest one then
    Failures unpublished_;                      // by OID, from the last publish()
    std::map<std::string, TableState> states_;  // by OID on the source
    Instant retry_;                             // of the objects that have failed
};

}  // namespace

std::unique_ptr<DatabaseCopy> make_database_copy(const Transfer& transfer, Database database) {
    return std::make_unique<SqlCopy>(transfer, std::move(database));
}

}  // namespace pgherd::importing
