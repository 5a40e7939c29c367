// Building blocks for coroutines. Every wait has a deadline. A cancelled coroutine is unwound by an
// exception, which ends in Tasks. Coroutines throw nothing else.
#pragma once

#include <algorithm>
#include <chrono>
#include <list>
#include <memory>
#include <utility>
#include <vector>

#include <boost/asio/awaitable.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "lib/base/result.h"
#include "lib/base/time.h"
#include "lib/eventloop/no_throw.h"
#include "lib/ports/clock.h"

namespace pgherd {

namespace asio = boost::asio;

template <class T>
using Async = asio::awaitable<Result<T>>;

// The time until `deadline`: never negative, and short enough for a timer.
inline Duration left_until(Instant deadline) {
    return std::clamp<Duration>(deadline - boottime_now(), Duration{}, std::chrono::hours(24 * 365));
}
// The point in time `duration` from now. A huge duration means never.
inline Instant after(Duration duration) {
    const Instant now = boottime_now();
    return duration > Instant::max() - now ? Instant::max() : now + duration;
}

asio::awaitable<void> pause_for(Duration duration);
// The same by a clock that may be virtual.
asio::awaitable<void> pause_for(Clock& clock, Duration duration);

using StreamDescriptor = asio::posix::stream_descriptor;

// Whether the descriptor is ready now. Asio may end a wait without that: a new descriptor can inherit an
// event of a closed one.
bool is_ready(StreamDescriptor& descriptor, StreamDescriptor::wait_type what);
// True when the descriptor is ready, false when the deadline has passed or the descriptor was closed. Nobody
// else may wait for it.
asio::awaitable<bool> wait_ready(StreamDescriptor& descriptor, StreamDescriptor::wait_type what,
                                 Instant deadline);
// The same for the first of several that can be read.
asio::awaitable<bool> wait_readable(std::vector<StreamDescriptor*> descriptors, Instant deadline);

// Wakes coroutines that wait for a change. They wake at their deadline, too.
class Notifier {
  public:
    void notify() {
        for (asio::steady_timer* timer : waiting_) timer->cancel();
    }
    asio::awaitable<void> wait(Instant deadline) { return wait_by(nullptr, deadline); }
    // The same by a clock that may be virtual.
    asio::awaitable<void> wait(Clock& clock, Instant deadline) { return wait_by(&clock, deadline); }

  private:
    asio::awaitable<void> wait_by(Clock* clock, Instant deadline);

    std::vector<asio::steady_timer*> waiting_;
};

// Owns the coroutines that it has started. close() cancels all of them.
class Tasks {
  public:
    explicit Tasks(asio::io_context& context) : context_(context) {}
    void spawn(asio::awaitable<void> task);
    void close();

  private:
    using Signals = std::list<std::shared_ptr<asio::cancellation_signal>>;

    asio::io_context& context_;
    std::shared_ptr<Signals> signals_ = std::make_shared<Signals>();
};

}  // namespace pgherd

// The same as PGHERD_TRY and PGHERD_CHECK, for coroutines.
#define PGHERD_CO_TRY(declaration, ...) \
    PGHERD_CO_TRY_(PGHERD_CONCAT(try_result_, __LINE__), declaration, __VA_ARGS__)
#define PGHERD_CO_TRY_(temporary, declaration, ...)                          \
    auto temporary = (__VA_ARGS__);                                          \
    if (!temporary) co_return std::unexpected(std::move(temporary).error()); \
    declaration = std::move(*temporary)
#define PGHERD_CO_CHECK(...)                                            \
    do {                                                                \
        if (auto check_result = (__VA_ARGS__); !check_result)           \
            co_return std::unexpected(std::move(check_result).error()); \
    } while (false)
