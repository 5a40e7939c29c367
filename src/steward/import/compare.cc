#include "steward/import/compare.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "steward/import/catalog.h"
#include "steward/import/subscription.h"
#include "steward/import_plan/comparison.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

constexpr Duration kCatchUpForRound = std::chrono::minutes(1);
constexpr const char* kExportSnapshot =
    "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT pg_export_snapshot()";

Async<TableComparison::Sums> sums_in(Session& session, std::string snapshot, std::string query) {
    PGHERD_CO_TRY(
        const sql::Table rows,
        co_await session.query(
            fmt::format("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT '{}'; {}",
                        snapshot, query),
            kNoLimit));
    PGHERD_CO_CHECK(co_await session.run("COMMIT"));
    TableComparison::Sums sums;
    for (std::size_t row = 0; row < rows.rows.size(); ++row)
        sums[static_cast<int>(parse_int(rows.at(row, "bucket")).value_or(0))] = rows.at(row, "sum");
    co_return sums;
}

class Comparer {
  public:
    Comparer(Import& import, Link& link) : import_(import), link_(link) {}

    Async<std::vector<std::string>> run() {
        PGHERD_CO_TRY(auto tables, co_await read_tables(link_.source, link_.database.staging));
        for (SourceTable& table : tables)
            if (const TableComparison comparison(table.bytes); table.late == SourceTable::Late::no)
                unproven_.push_back({std::move(table), comparison});
        for (round_ = 1; round_ <= TableComparison::kRounds && !unproven_.empty(); ++round_) {
            PGHERD_CO_CHECK(co_await compare_once());
            std::erase_if(unproven_, [](const Unproven& one) { return one.comparison.equal(); });
        }
        std::vector<std::string> names;
        for (const Unproven& one : unproven_) names.push_back(one.table.name);
        co_return names;
    }

  private:
    struct Unproven {
        SourceTable table;
        TableComparison comparison;
    };

    // The second snapshot is taken as soon as the target has all that the first one sees.
    Async<void> compare_once() {
        PGHERD_CO_TRY(Link holders, co_await import_.link(link_.database));
        PGHERD_CO_TRY(source_snapshot_, co_await holders.source.value(kExportSnapshot));
        PGHERD_CO_TRY(const bool applied, co_await await_applied(link_, kCatchUpForRound));
        if (!applied)
            co_return fail(ErrorCode::timeout, "the subscription is too far behind for a comparison");
        PGHERD_CO_TRY(target_snapshot_, co_await holders.target.value(kExportSnapshot));
        done_ = total_ = 0;
        for (const Unproven& one : unproven_) total_ += one.table.bytes;
        began_ = boottime_now();
        co_return co_await import_.in_parallel(
            link_.database, unproven_.size(),
            [this](Link& link, std::size_t number) { return compare_table(link, unproven_[number]); });
    }

    Async<void> compare_table(Link& link, Unproven& one) {
        import_.progress =
            fmt::format("comparing \"{}\"{}: {} of {}{}", link_.database.name,
                        round_ > 1 ? " again where it was changing" : "", size_text(done_), size_text(total_),
                        time_left(done_, total_ - done_, boottime_now() - began_));
        const std::string query = one.comparison.query(one.table.name, one.table.columns, one.table.key);
        PGHERD_CO_TRY(const auto source, co_await sums_in(link.source, source_snapshot_, query));
        PGHERD_CO_TRY(const auto target, co_await sums_in(link.target, target_snapshot_, query));
        one.comparison.add_round(source, target);
        done_ += one.table.bytes;
        co_return Status{};
    }

    Import& import_;
    Link& link_;
    std::vector<Unproven> unproven_;
    std::string source_snapshot_;
    std::string target_snapshot_;
    int round_ = 0;
    std::int64_t done_ = 0;
    std::int64_t total_ = 0;
    Instant began_;
};

}  // namespace

Async<std::vector<std::string>> compare_database(Import& import, Link& link) {
    Comparer comparer(import, link);
    co_return co_await comparer.run();
}

}  // namespace pgherd::importing
