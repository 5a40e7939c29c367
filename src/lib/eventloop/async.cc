#include "lib/eventloop/async.h"

#include <exception>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/error.hpp>
#include <boost/system/system_error.hpp>
#include <poll.h>

namespace pgherd {

namespace {

// The waits of one round. They end with it.
class Waits {
  public:
    Waits(const std::vector<StreamDescriptor*>& descriptors, StreamDescriptor::wait_type what,
          const std::shared_ptr<asio::steady_timer>& alarm)
        : descriptors_(descriptors) {
        for (StreamDescriptor* descriptor : descriptors)
            descriptor->async_wait(what, [alarm](boost::system::error_code) { alarm->cancel(); });
    }
    ~Waits() {
        boost::system::error_code ignored;
        for (StreamDescriptor* descriptor : descriptors_) descriptor->cancel(ignored);
    }
    Waits(const Waits&) = delete;
    Waits& operator=(const Waits&) = delete;

  private:
    const std::vector<StreamDescriptor*>& descriptors_;
};

// Asio's `a || b` would do the same, but it is compiled anew for each pair of types.
asio::awaitable<bool> wait_any(std::vector<StreamDescriptor*> descriptors, StreamDescriptor::wait_type what,
                               Instant deadline) {
    const auto executor = co_await asio::this_coro::executor;
    while (std::ranges::all_of(descriptors, &StreamDescriptor::is_open)) {
        if (std::ranges::any_of(descriptors, [&](auto* descriptor) { return is_ready(*descriptor, what); }))
            co_return true;
        const Duration left = left_until(deadline);
        if (left == Duration{}) co_return false;
        const auto alarm = std::make_shared<asio::steady_timer>(executor, left);
        const Waits waits(descriptors, what, alarm);
        co_await alarm->async_wait(kNoThrow);
    }
    co_return false;
}

// Any other exception is a bug and ends the program.
void pass_on_unless_cancelled(const std::exception_ptr& end) {
    try {
        std::rethrow_exception(end);
    } catch (const boost::system::system_error& error) {
        if (error.code() != asio::error::operation_aborted) throw;
    }
}

}  // namespace

asio::awaitable<void> pause_for(Duration duration) {
    asio::steady_timer timer(co_await asio::this_coro::executor, duration);
    co_await timer.async_wait(kNoThrow);
}

asio::awaitable<void> pause_for(Clock& clock, Duration duration) {
    Notifier never;
    co_await never.wait(clock, clock.now() + duration);
}

bool is_ready(StreamDescriptor& descriptor, StreamDescriptor::wait_type what) {
    const bool read = what == StreamDescriptor::wait_read;
    pollfd look{.fd = descriptor.native_handle(), .events = short(read ? POLLIN : POLLOUT), .revents = 0};
    return ::poll(&look, 1, 0) > 0;
}

asio::awaitable<bool> wait_ready(StreamDescriptor& descriptor, StreamDescriptor::wait_type what,
                                 Instant deadline) {
    return wait_any({&descriptor}, what, deadline);
}

asio::awaitable<bool> wait_readable(std::vector<StreamDescriptor*> descriptors, Instant deadline) {
    return wait_any(std::move(descriptors), StreamDescriptor::wait_read, deadline);
}

asio::awaitable<void> Notifier::wait_by(Clock* clock, Instant deadline) {
    asio::steady_timer timer(co_await asio::this_coro::executor,
                             left_until(clock ? Instant::max() : deadline));
    const Timer alarm = clock && deadline != Instant::max()
                            ? clock->call_at(deadline, [&timer] { timer.cancel(); })
                            : nullptr;
    struct Removal {
        std::vector<asio::steady_timer*>& list;
        asio::steady_timer* timer;
        ~Removal() { std::erase(list, timer); }
    };
    waiting_.push_back(&timer);
    const Removal removal{waiting_, &timer};
    co_await timer.async_wait(kNoThrow);
}

void Tasks::spawn(asio::awaitable<void> task) {
    auto signal = std::make_shared<asio::cancellation_signal>();
    signals_->push_back(signal);
    asio::co_spawn(
        context_, std::move(task),
        asio::bind_cancellation_slot(signal->slot(), [signals = signals_, signal](std::exception_ptr end) {
            signals->remove(signal);
            if (end) pass_on_unless_cancelled(end);
        }));
}

// On the loop, because elsewhere Asio puts off the cancellation, and then uses the signal of a coroutine that
// may have ended meanwhile.
void Tasks::close() {
    asio::dispatch(context_, [running = *signals_] {
        for (const auto& signal : running) signal->emit(asio::cancellation_type::terminal);
    });
}

}  // namespace pgherd
