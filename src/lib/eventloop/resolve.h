// Names into addresses, with a deadline.
//
// Addresses in digits and "localhost" need no help. Everything else is asked of the system's resolver on
// Asio's thread; it cannot be interrupted, so after the deadline its answer is ignored, and a slow name
// server does not stop the loop.
#pragma once

#include <string>
#include <vector>

#include <boost/asio/ip/tcp.hpp>

#include "lib/eventloop/async.h"

namespace pgherd {

Async<std::vector<asio::ip::tcp::endpoint>> resolve(std::string host, std::uint16_t port, Instant deadline);
// "localhost", or a loopback address in digits.
bool is_loopback(const std::string& host);

}  // namespace pgherd
