#include "steward/import/stream.h"

#include <algorithm>

namespace pgherd::importing {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kWalWorthReleasing = std::int64_t{16} << 20U;
constexpr Duration kUsualTransaction = 1s;
constexpr Duration kShortestConnection = 5s;
constexpr Duration kLongestConnection = 1min;
// Each connection decodes again from the start of the source's oldest transaction, which can take long.
constexpr int kWorkPerLeadTime = 10;

}  // namespace

void Stream::start() {
    if (running_ || !outcome_) return;
    running_ = true;
    stopping_ = false;
    crew_.add(run());
}

Async<void> Stream::run() {
    while (outcome_ && !stopping_) outcome_ = co_await apply_and_release();
    running_ = false;
    changed_->notify();
    if (!outcome_) import_.news.notify();
    co_return Status{};
}

Async<void> Stream::apply_and_release() {
    connected_ = import_.now();
    lead_time_.reset();
    idle_ = false;  // Only apply() can be cancelled without leaving a statement behind.
    PGHERD_CO_TRY(released_, co_await copy_.make_durable());
    PGHERD_CO_CHECK(co_await copy_.release_wal(released_));
    if (stopping_) co_return Status{};
    idle_ = true;
    co_return co_await copy_.apply(*this);
}

asio::awaitable<void> Stream::wait_for_change(Instant deadline) {
    const std::shared_ptr<Notifier> changed = changed_;
    co_await changed->wait(import_.around.clock, deadline);
}

bool Stream::wants_end() const {
    if (stopping_) return true;
    if (!lead_time_ || import_.record().wants_cutover()) return false;
    const bool much = std::cmp_greater(bytes_between(released_, applied_),
                                       std::min(kWalWorthReleasing, import_.record().limits.max_wal / 8));
    return import_.now() - connected_ >
           std::max(much ? kShortestConnection : kLongestConnection, kWorkPerLeadTime * *lead_time_);
}

void Stream::applied(Lsn position) {
    if (!lead_time_ && position > released_) lead_time_ = import_.now() - connected_;
    idle_ = true;
    import_.applied[staging_] = applied_ = position;
    changed_->notify();
}

// A source that shuts down waits for its WAL sender, which waits for a stream that is busy. So this must fail
// when the guard has lost the source.
Async<void> Stream::stop() {
    stopping_ = true;
    for (const Instant began = import_.now(); running_ && !idle_;) {
        co_await wait_for_change(import_.now() + kUsualTransaction);
        if (import_.now() - began < kUsualTransaction) continue;
        if (!import_.guard_trouble.empty()) co_return fail(ErrorCode::unavailable, import_.guard_trouble);
        import_.ready = false;
        import_.progress.wait(
            "applying a long transaction of the source",
            "If it does not end, look in the cluster's pg_stat_activity for a lock or a slow statement.");
    }
    // A call that is cancelled may end with an error.
    const Status before = outcome_;
    co_await abort();
    co_return outcome_ = before;
}

asio::awaitable<void> Stream::abort() {
    crew_.cancel();
    static_cast<void>(co_await crew_.join());
    running_ = false;
}

Async<bool> Stream::await(Lsn mark, Duration patience) {
    const Instant deadline = import_.now() + patience;
    while (outcome_ && applied_ < mark && import_.now() < deadline) co_await wait_for_change(deadline);
    PGHERD_CO_CHECK(outcome_);
    co_return applied_ >= mark;
}

Async<bool> Stream::catch_up(Duration patience) {
    PGHERD_CO_TRY(const Lsn mark, co_await copy_.mark());
    co_return co_await await(mark, patience);
}

}  // namespace pgherd::importing
