#include "steward/import/follower.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/utf8.h"
#include "steward/import_plan/comparison.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr int kMostLostCopies = 3;
constexpr int kMostFutileRounds = 5;
constexpr int kImmediateRetries = 2;       // of a table; DDL during its copy is a common cause
constexpr Duration kShortestRetry = 15s;   // after those
constexpr int kWaitPerCopyTime = 10;       // a large table that keeps failing must not keep the source busy
constexpr Duration kCatchUpInRound = 30s;  // then the schema is looked at again

}  // namespace

Follower::Follower(Import& import, Database database)
    : import_(import),
      database_(std::move(database)),
      copy_(import.servers->copy_of(database_)),
      stream_(import, *copy_, database_.staging) {}

Async<bool> Follower::advance() {
    const bool first = !resumed_;  // A cut-over that has failed may have sealed the copy.
    if (first) PGHERD_CO_CHECK(co_await resume());
    PGHERD_CO_TRY(const bool changed, co_await copy_->read_source());
    if (changed) rehearsed_ = false;
    PGHERD_CO_TRY(backlog_, co_await copy_->backlog());
    if (first || !backlog_.outdated.empty() || !backlog_.stale.empty()) PGHERD_CO_CHECK(co_await update());
    PGHERD_CO_CHECK(co_await copy_missing());
    PGHERD_CO_TRY(const bool close, co_await catch_up());
    if (!close) co_return false;
    ++futile_rounds_;
    if (!backlog_.stale.empty() || !due_tables().empty()) co_return false;
    PGHERD_CO_TRY(const bool proven, co_await compare());
    if (!proven) co_return false;
    futile_rounds_ = 0;
    if (!backlog_.missing.empty()) co_return true;
    co_return co_await finish();
}

Async<void> Follower::resume() {
    PGHERD_CO_TRY(const DatabaseCopy::Standing standing, co_await copy_->resume());
    if (!standing.usable) {
        import_.ready = false;
        import_.applied.erase(database_.staging);
        if (!standing.why.empty())
            import_.around.log.warning(
                "import", fmt::format("discarding the copy of \"{}\": {}", database_.name, standing.why));
        PGHERD_CO_CHECK(co_await import_.ledger.change([&](Record& record) {
            Database& database = record.database(database_.staging);
            database.copied = false;
            database.published = !record.offline;
            if (standing.why.empty()) return;
            record.fail_cutover(
                fmt::format("the source was not touched, and \"{}\" is being copied again: {}", database.name,
                            standing.why));
            if (++database.failed_copies < kMostLostCopies)
                return record.note(
                    {false, fmt::format("copying \"{}\" again: {}", database.name, standing.why)});
            record.abandon(fmt::format("abandoned after {} copies of \"{}\": {}", database.failed_copies,
                                       database.name, standing.why));
        }));
        if (import_.record().phase != Phase::following) co_return fail(ErrorCode::cancelled, "abandoned");
        PGHERD_CO_CHECK(co_await import_.servers->import_roles());
        PGHERD_CO_CHECK(co_await copy_->start());
    }
    resumed_ = true;
    co_return Status{};
}

Async<void> Follower::update() {
    rehearsed_ = false;
    if (import_.record().database(database_.staging).copied && !backlog_.outdated.empty())
        PGHERD_CO_CHECK(co_await import_.ledger.change([this](Record& record) {
            // Only the latest, or a busy source would crowd out the other warnings.
            const std::string start =
                fmt::format("the copy follows a change to the schema of \"{}\": ", database_.name);
            std::erase_if(record.operation.findings,
                          [&](const api::ImportFinding& one) { return one.text.starts_with(start); });
            record.note({false, start + name_list(backlog_.outdated)});
        }));
    for (const auto& [table, why] : backlog_.stale)
        import_.around.log.warning("import", fmt::format("copying table {} of \"{}\" again: {}",
                                                         to_utf8(table), database_.name, why));
    // A migration is the usual reason for a stale table, and its usual remedy.
    if (backlog_.outdated.empty()) set_back(backlog_.stale, {});
    PGHERD_CO_CHECK(co_await stream_.stop());
    PGHERD_CO_CHECK(co_await import_.servers->import_roles());
    PGHERD_CO_CHECK(co_await copy_->update_schema());
    PGHERD_CO_TRY(backlog_, co_await copy_->backlog());
    co_return Status{};
}

Names Follower::due_tables() const {
    Names due = backlog_.missing;
    std::erase_if(due, [this](const std::string& table) {
        const auto setback = setbacks_.find(table);
        return setback != setbacks_.end() && import_.now() < setback->second.retry;
    });
    return due;
}

void Follower::set_back(const Failures& failures, Duration spent) {
    for (const auto& [table, why] : failures) {
        Setback& setback = setbacks_[table];
        setback.why = why;
        if (++setback.count > kImmediateRetries)
            setback.retry = import_.now() + std::max(kShortestRetry, kWaitPerCopyTime * spent);
    }
}

// The stream stands still meanwhile, or it would pass changes that these tables need.
Async<void> Follower::copy_missing() {
    const Names tables = due_tables();
    if (tables.empty()) co_return Status{};
    rehearsed_ = import_.ready = false;
    PGHERD_CO_CHECK(co_await stream_.stop());
    if (online()) PGHERD_CO_CHECK(co_await copy_->publish(tables));
    const Instant began = import_.now();
    PGHERD_CO_TRY(const Failures failures, co_await copy_->copy_tables(tables));
    set_back(failures, (import_.now() - began) / std::max<std::size_t>(1, tables.size() - failures.size()));
    co_return Status{};
}

Async<bool> Follower::catch_up() {
    if (online()) {
        stream_.start();
        PGHERD_CO_TRY(const Lsn mark, co_await copy_->mark());
        const Instant began = import_.now();
        const std::int64_t behind = import_.lag.value_or(0);
        while (true) {
            PGHERD_CO_TRY(const bool close, co_await stream_.await(mark, 1s));
            if (close) break;
            import_.ready = false;
            const std::int64_t lag = import_.lag.value_or(0);
            if (lag < behind)
                import_.progress.tell(fmt::format("catching up with \"{}\"{}", database_.name,
                                                  time_left(behind - lag, lag, import_.now() - began)));
            else
                import_.progress.wait(
                    fmt::format("catching up with \"{}\"", database_.name),
                    "The source writes faster than the cluster applies. Reduce its load, or give its large "
                    "tables without a key an index.");
            if (import_.now() - began > kCatchUpInRound) co_return false;
        }
    }
    PGHERD_CO_TRY(backlog_, co_await copy_->backlog());
    co_return true;
}

// Rows that still differ in a second copy are no accident, so an administrator must judge them.
Async<bool> Follower::compare() {
    Names tables = backlog_.unproven;
    if (import_.record().wants_cutover() &&
        std::exchange(cutover_, import_.record().cutover.id) != import_.record().cutover.id) {
        rehearsed_ = false;
        tables.insert(tables.end(), backlog_.doubtful.begin(), backlog_.doubtful.end());
    } else if (std::exchange(order_, import_.record().operation.id) != import_.record().operation.id) {
        tables.insert(tables.end(), backlog_.differing.begin(), backlog_.differing.end());
    }
    if (tables.empty()) co_return true;
    const Names compared = tables;
    const int rounds = online() ? TableComparison::kRounds : 1;
    for (int round = 0; round < rounds && !tables.empty(); ++round) {
        PGHERD_CO_CHECK(co_await stream_.stop());
        PGHERD_CO_CHECK(co_await copy_->take_snapshots());
        if (online()) stream_.start();
        PGHERD_CO_TRY(tables, co_await copy_->compare(std::move(tables), round == 0));
        // DDL can make a table differ or fail in any way.
        PGHERD_CO_TRY(const bool unchanged, co_await copy_->source_is_unchanged());
        if (!tables.empty() && !unchanged) {
            cutover_.clear();
            co_return false;
        }
    }
    for (const std::string& table : compared)
        if (std::ranges::count(tables, table) == 0) have_differed_.erase(table);
    Names first;
    Names repeated;
    for (const std::string& table : tables)
        (have_differed_.insert(table).second ? first : repeated).push_back(table);
    if (!first.empty()) {
        PGHERD_CO_CHECK(co_await import_.ledger.note(
            {false, fmt::format("the rows of these tables of \"{}\" differed, so they are copied again: {}",
                                database_.name, name_list(first))}));
        PGHERD_CO_CHECK(co_await copy_->record_difference(first, /*again=*/true));
    }
    if (!repeated.empty()) PGHERD_CO_CHECK(co_await copy_->record_difference(repeated, /*again=*/false));
    PGHERD_CO_TRY(backlog_, co_await copy_->backlog());
    co_return backlog_.stale.empty();
}

Async<bool> Follower::finish() {
    if (backlog_.unfinished || !rehearsed_) {
        PGHERD_CO_CHECK(co_await stream_.stop());
        PGHERD_CO_TRY(backlog_, co_await copy_->backlog());
        if (!backlog_.stale.empty()) co_return false;
        PGHERD_CO_CHECK(co_await copy_->finish_schema());
        PGHERD_CO_TRY(backlog_, co_await copy_->backlog());
        if (!backlog_.missing.empty()) co_return false;
        PGHERD_CO_TRY(differences_, co_await copy_->rehearse());
        rehearsed_ = true;
        if (online()) stream_.start();
    }
    // For a copy that must be opened without its source.
    PGHERD_CO_CHECK(co_await copy_->copy_sequences());
    if (const Database& stored = import_.record().database(database_.staging);
        !stored.copied || stored.failed_copies > 0)
        PGHERD_CO_CHECK(co_await import_.ledger.change_database(database_.staging, [](Database& one) {
            one.copied = true;
            one.failed_copies = 0;
        }));
    co_return true;
}

// While a table is missing there is no rehearsal, and the findings of the last one stand.
std::vector<Difference> Follower::differences() const {
    constexpr std::string_view kRows = "rows of ";
    std::vector<Difference> all = rehearsed_ ? differences_ : import_.record().differences;
    if (!rehearsed_)
        std::erase_if(all, [&](const Difference& one) {
            return one.database != database_.name || one.name.starts_with(kRows);
        });
    for (const std::string& table : backlog_.differing)
        all.push_back(
            {plain_name(std::string(kRows) + table), "they differ from the source's, also in a second copy"});
    for (Difference& one : all) one.database = database_.name;
    return all;
}

std::vector<api::ImportFinding> Follower::obstacles() const {
    std::vector<api::ImportFinding> obstacles;
    if (futile_rounds_ >= kMostFutileRounds)
        obstacles.push_back({true,
                             fmt::format("database \"{}\": its tables keep changing before their copies are "
                                         "complete",
                                         database_.name),
                             "Postpone the migrations, or repeat the import with --exclude-table."});
    for (const std::string& table : backlog_.missing)
        if (const auto setback = setbacks_.find(table); setback != setbacks_.end())
            obstacles.push_back(
                {true,
                 fmt::format("database \"{}\": table {} cannot be copied: {}", database_.name, to_utf8(table),
                             setback->second.why),
                 "Correct the cause, and pgherd tries again; or repeat the import with --exclude-table."});
    return obstacles;
}

}  // namespace pgherd::importing
