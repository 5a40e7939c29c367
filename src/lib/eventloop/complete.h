// Runs the loop until a coroutine has ended: for programs that do one thing at a time, and for tests.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"

namespace pgherd {

// Gives nothing if `interrupted` holds first. The coroutine is cancelled then.
template <class T>
std::optional<T> complete_unless(EventLoop& loop, const std::function<bool()>& interrupted,
                                 asio::awaitable<T> work) {
    const auto result = std::make_shared<std::optional<T>>();
    Tasks tasks(loop.context());
    tasks.spawn([](auto running, auto into) -> asio::awaitable<void> {
        into->emplace(co_await std::move(running));
    }(std::move(work), result));
    loop.run_until([&] { return result->has_value() || interrupted(); }, std::chrono::hours(24 * 365));
    tasks.close();
    return std::move(*result);
}

template <class T>
T complete(EventLoop& loop, asio::awaitable<T> work) {
    return std::move(*complete_unless(loop, [] { return false; }, std::move(work)));
}

}  // namespace pgherd
