// Lets a coroutine wait for a call that answers through a callback, exactly once.
#pragma once

#include <utility>

#include <boost/asio/async_result.hpp>

#include "lib/eventloop/async.h"

namespace pgherd {

// `start` gets the callback.
template <class T, class Start>
asio::awaitable<T> answer_of(Start start) {
    co_return co_await asio::async_initiate<const asio::use_awaitable_t<>, void(T)>(
        [start = std::move(start)](auto handler) mutable {
            start(
                [handler = std::move(handler)](T answer) mutable { std::move(handler)(std::move(answer)); });
        },
        asio::use_awaitable);
}

}  // namespace pgherd
