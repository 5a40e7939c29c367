#include "steward/duties/pooling_watch.h"

#include <algorithm>

#include "lib/base/text.h"
#include "steward/policy/render_pgbouncer.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kMostSuspects = 64;
constexpr Duration kIdentifyTime = 2s;
constexpr Duration kBetweenChecks = 5s;  // on average
constexpr int kBurstOfChecks = 12;
// The reset query is visible only between two transactions.
constexpr int kSamples = 10;
constexpr Duration kBetweenSamples = 100ms;

constexpr const char* kSessionsQuery =
    "SELECT pid, client_port, datname, usename, query = $2 AS resets FROM pg_stat_activity "
    "WHERE pid = ANY (string_to_array($1, ',')::bigint[]) AND client_port > 0";

}  // namespace

void PoolingWatch::enable(bool enabled) {
    enabled_ = enabled;
    if (!enabled) record_ = {};
}

void PoolingWatch::check(const care::PoolingSuspect& suspect) {
    if (!enabled_) return;
    // Sessions come and go, so the newest ones are kept.
    if (queue_.size() >= kMostSuspects) queue_.clear();
    queue_.insert(suspect);
    if (!std::exchange(running_, true)) tasks_.spawn(run());
}

// If the server cannot be asked, the application's next error is checked.
asio::awaitable<void> PoolingWatch::run() {
    while (!queue_.empty()) {
        busy_until_ = std::max(busy_until_, boottime_now()) + kBetweenChecks;
        co_await pause_for(left_until(busy_until_ - kBurstOfChecks * kBetweenChecks));
        std::ignore = co_await identify(std::exchange(queue_, {}));
    }
    running_ = false;
}

Async<void> PoolingWatch::identify(std::set<care::PoolingSuspect> suspects) {
    const std::set<std::string> local = co_await local_pool_sessions();
    PGHERD_CO_TRY(const auto session, co_await tools_.connect("postgres", after(kIdentifyTime)));
    std::vector<std::string> processes;
    for (const care::PoolingSuspect& suspect : suspects) processes.push_back(std::to_string(suspect.process));
    const std::vector<std::string> arguments{join(processes, ","), kPoolerReset};
    for (int sample = 0; sample < kSamples; ++sample) {
        PGHERD_CO_TRY(const sql::Table rows,
                      co_await session->query(kSessionsQuery, arguments, after(kIdentifyTime)));
        bool undecided = false;
        for (std::size_t row = 0; row < rows.rows.size(); ++row) {
            const std::string pid = rows.at(row, "pid");
            const bool pooled =
                rows.at(row, "resets") == "t" || local.contains(pid + " " + rows.at(row, "client_port"));
            undecided = undecided || !pooled;
            for (const care::PoolingSuspect& suspect : suspects)
                if (pooled && std::to_string(suspect.process) == pid &&
                    record_.add(suspect.harm, rows.at(row, "datname"), rows.at(row, "usename"),
                                boottime_now()))
                    tools_.look_again();
        }
        if (!undecided) break;
        co_await pause_for(kBetweenSamples);
    }
    co_return Status{};
}

asio::awaitable<std::set<std::string>> PoolingWatch::local_pool_sessions() const {
    std::set<std::string> sessions;
    for (const std::uint16_t port : {tools_.settings.pooler.port, tools_.settings.standby_pooler.port}) {
        if (port == 0) continue;
        const auto console = co_await sql::Connection::open(
            pgbouncer_console(tools_.settings.directory, port), after(kIdentifyTime));
        if (!console) continue;
        const auto servers = co_await (*console)->query("SHOW SERVERS", after(kIdentifyTime));
        for (std::size_t row = 0; servers && row < servers->rows.size(); ++row)
            sessions.insert(servers->at(row, "remote_pid") + " " + servers->at(row, "local_port"));
    }
    co_return sessions;
}

}  // namespace pgherd::steward
