// `auto [error, …] = co_await socket.async_read_some(buffer, kNoThrow)`: an operation of Asio reports its
// error as the first part of its result instead of throwing it.
#pragma once

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace pgherd {

inline constexpr auto kNoThrow = boost::asio::as_tuple(boost::asio::use_awaitable);

}  // namespace pgherd
