// Starts a coroutine that nobody waits for.
//
// Inside the coroutine, expected failures are values. An exception that leaves it is a bug: it is passed on
// to whoever runs the loop, and ends the program with its text. Otherwise somebody would wait for an answer
// for ever.
#pragma once

#include <boost/asio/awaitable.hpp>

#include "lib/eventloop/loop.h"

namespace pgherd {

void spawn(EventLoop& loop, boost::asio::awaitable<void> work);

}  // namespace pgherd
