#include "lib/eventloop/resolve.h"

#include <optional>

#include <boost/system/system_error.hpp>

#include "lib/base/text.h"

namespace pgherd {

using asio::ip::tcp;
using boost::system::error_code;

namespace {

// Shared with the resolver, which may answer when nobody waits any more.
struct Lookup {
    explicit Lookup(const asio::any_io_executor& executor) : resolver(executor) {}
    tcp::resolver resolver;
    std::optional<error_code> outcome;
    std::vector<tcp::endpoint> found;
    Notifier ended;
};

}  // namespace

bool is_loopback(const std::string& host) {
    error_code error;
    return asio::ip::make_address(host, error).is_loopback() || iequals(host, "localhost");
}

Async<std::vector<tcp::endpoint>> resolve(std::string host, std::uint16_t port, Instant deadline) {
    error_code error;
    if (const auto address = asio::ip::make_address(host, error); !error)
        co_return std::vector<tcp::endpoint>{{address, port}};
    if (iequals(host, "localhost"))
        co_return std::vector<tcp::endpoint>{{asio::ip::address_v4::loopback(), port},
                                             {asio::ip::address_v6::loopback(), port}};

    const auto lookup = std::make_shared<Lookup>(co_await asio::this_coro::executor);
    auto on_found = [lookup](error_code result, const tcp::resolver::results_type& found) {
        lookup->outcome = result;
        for (const auto& entry : found) lookup->found.push_back(entry.endpoint());
        lookup->ended.notify();
    };
    try {
        lookup->resolver.async_resolve(host, std::to_string(port), tcp::resolver::numeric_service,
                                       std::move(on_found));
    } catch (const boost::system::system_error& failed) {  // the first lookup starts a thread
        co_return fail(ErrorCode::unavailable, std::string("cannot resolve the host name: ") + failed.what());
    }
    co_await lookup->ended.wait(deadline);

    if (!lookup->outcome) {
        // A lookup that still waits behind others is dropped, so that no name server is asked for nothing.
        lookup->resolver.cancel();
        co_return fail(ErrorCode::timeout, "timed out resolving the host name");
    }
    if (*lookup->outcome)
        co_return fail(ErrorCode::unavailable, "unknown host name: " + lookup->outcome->message());
    co_return std::move(lookup->found);
}

}  // namespace pgherd
