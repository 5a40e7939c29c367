#include "steward/checks/database_watch.h"

#include <algorithm>

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kShortestRound = 30s;
constexpr Duration kLongestRound = 1h;
constexpr Duration kPausePerVisit = 5s;
constexpr Duration kWithoutWrites = 24h;
constexpr int kFailedVisits = 3;  // A lock or a DROP can make one fail.

}  // namespace

asio::awaitable<void> DatabaseWatch::run(std::function<void()> changed) {
    Instant ended = boottime_now() - kLongestRound;
    Duration shortest = kShortestRound;
    while (true) {
        const bool primary = server_.is_current() && !server_.vitals()->standby;
        if (server_.is_current() && !primary) {
            databases_.clear();
            rows_written_.reset();
        }
        const bool has_work = primary && rows_written_ != server_.vitals()->rows_written;
        const Instant due = ended + (has_work ? shortest : std::max(shortest, kLongestRound));
        if (!primary || boottime_now() < due) {
            co_await server_.wait(primary ? due : Instant::max());
            continue;
        }
        const Instant began = boottime_now();
        const int visits = co_await visit_all();
        ended = boottime_now();
        shortest = std::max(
            {kShortestRound, visits * kPausePerVisit, std::min(20 * (ended - began), kLongestRound)});
        changed();
    }
}

// Gives the number of visits.
asio::awaitable<int> DatabaseWatch::visit_all() {
    const std::int64_t rows_written = server_.vitals()->rows_written;
    const auto list = co_await list_open_databases(tools_);
    if (!list) co_return 0;
    rows_written_ = rows_written;
    std::erase_if(databases_, [&](const auto& entry) {
        return !std::ranges::contains(*list, entry.first, &ListedDatabase::oid);
    });
    int visits = 0;
    for (const ListedDatabase& listed : *list) {
        const Database& database = databases_[listed.oid];
        if (database.writes == listed.writes && boottime_now() < database.visit_again) continue;
        if (server_.is_current()) co_await visit(listed);
        if (database.writes != listed.writes && database.failures < kFailedVisits) rows_written_.reset();
        ++visits;
    }
    co_return visits;
}

asio::awaitable<void> DatabaseWatch::visit(ListedDatabase listed) {
    auto vitals = co_await read_database_vitals(tools_, listed.name);
    Database& database = databases_[listed.oid];
    if (vitals)
        database = {std::move(*vitals), listed.writes, after(kWithoutWrites)};
    else if (server_.is_current() && ++database.failures >= kFailedVisits)
        database.vitals.unknown = vitals.error().message;
    database.vitals.name = listed.quoted;
}

std::vector<care::DatabaseVitals> DatabaseWatch::vitals() const {
    std::vector<care::DatabaseVitals> all;
    all.reserve(databases_.size());
    for (const auto& [oid, database] : databases_) all.push_back(database.vitals);
    return all;
}

}  // namespace pgherd::steward
