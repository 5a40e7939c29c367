// What a coroutine does when a call blocks: it lets a Worker's thread make the call, and waits.
#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/this_coro.hpp>

#include "lib/base/time.h"
#include "lib/eventloop/wakeup.h"
#include "lib/eventloop/worker.h"

namespace pgherd {

// Gives what `work` returns. Nothing: that was not known within `limit`; the call may still be made.
template <std::invocable Work>
boost::asio::awaitable<std::optional<std::invoke_result_t<Work&>>> call_on(Worker& worker, Work work,
                                                                           Duration limit) {
    using Value = std::invoke_result_t<Work&>;
    struct Shared {
        explicit Shared(const boost::asio::any_io_executor& executor) : done(executor) {}
        Wakeup done;
        std::optional<Value> value;
    };
    const auto shared = std::make_shared<Shared>(co_await boost::asio::this_coro::executor);
    const bool begun = worker.run(std::move(work), [shared](Value value) {
        shared->value.emplace(std::move(value));
        shared->done.notify();
    });
    if (begun) co_await shared->done.wait_for(limit);
    co_return std::move(shared->value);
}

}  // namespace pgherd
