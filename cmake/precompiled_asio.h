// What the modules with coroutines need beside precompiled.h.
#pragma once

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>

#ifdef PGHERD_PRECOMPILE_OWN
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"

namespace pgherd::precompiled {

inline Async<void> use_coroutines(asio::io_context& context, Async<void> status, Async<bool> flag,
                                  Async<std::string> text) {
    const StreamDescriptor descriptor(context, 0);
    asio::steady_timer timer(co_await asio::this_coro::executor);
    co_await timer.async_wait(kNoThrow);
    co_await pause_for({});
    co_await wait_readable({}, {});
    PGHERD_CO_CHECK(co_await std::move(status));
    PGHERD_CO_CHECK(co_await std::move(flag));
    PGHERD_CO_CHECK(co_await std::move(text));
    co_return Status{};
}

}  // namespace pgherd::precompiled
#endif
