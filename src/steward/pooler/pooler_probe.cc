#include "steward/pooler/pooler_probe.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBetweenVisits = 25s;
constexpr Duration kVisitTime = 5s;
constexpr Duration kVisitAgain = 1s;
constexpr Duration kFirstVisitAgain = 200ms;  // `pgherd up` waits for the first success
// One failure proves nothing: the server may just be changing, or a standby may not have the login yet.
constexpr Duration kLastingFailure = 8s;

Async<void> try_as_client(PoolerProbe::Visit visit) {
    const Instant deadline = after(kVisitTime);
    PGHERD_CO_TRY(const auto session, co_await sql::Connection::open(visit.client, deadline));
    PGHERD_CO_TRY(const sql::Table answer,
                  co_await session->query(visit.statement, {visit.client["user"]}, deadline));
    if (answer.rows.size() != 1) co_return fail("the password lookup did not find the pooler's own role");
    co_return Status{};
}

}  // namespace

void PoolerProbe::repeat(Visit visit) {
    if (visit == visit_) return;
    visit_ = std::move(visit);
    tasks_.close();
    ++number_;
    if (!visit_.client.empty()) tasks_.spawn(run(visit_, number_));
}

// A cancelled wait returns before the coroutine is unwound, so the number tells whether this one still
// counts.
asio::awaitable<void> PoolerProbe::run(Visit visit, std::uint64_t number) {
    if (has_passed_) co_await pause_for(kVisitAgain);  // Clients that have been held are served first.
    Instant failing_since = Instant::max();
    while (number == number_) {
        failing_since = std::min(failing_since, boottime_now());
        const Status served = co_await try_as_client(visit);
        if (number != number_) co_return;
        if (served) {
            failing_since = Instant::max();
            const bool is_news = !has_passed_ || !trouble_.empty();
            has_passed_ = true;
            trouble_.clear();
            if (is_news) changed_();
        } else if (boottime_now() - failing_since >= kLastingFailure && trouble_ != served.error().message) {
            trouble_ = served.error().message;
            changed_();
        }
        const bool is_starting = !has_passed_ && trouble_.empty();
        co_await pause_for(served ? kBetweenVisits : is_starting ? kFirstVisitAgain : kVisitAgain);
    }
}

}  // namespace pgherd::steward
