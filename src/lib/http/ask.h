// HttpClient::request for coroutines.
#pragma once

#include <string>
#include <utility>

#include <boost/asio/async_result.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "lib/http/client.h"

namespace pgherd {

inline boost::asio::awaitable<Result<HttpClientResponse>> ask(HttpClient& client, std::string method,
                                                              std::string url, HttpHeaders headers,
                                                              std::string body, Instant deadline) {
    using Answer = Result<HttpClientResponse>;
    co_return co_await boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(Answer)>(
        [&](auto handler) {
            client.request(std::move(method), std::move(url), std::move(headers), std::move(body), deadline,
                           [handler = std::move(handler)](Answer answer) mutable {
                               std::move(handler)(std::move(answer));
                           });
        },
        boost::asio::use_awaitable);
}

}  // namespace pgherd
