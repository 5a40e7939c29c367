// What an endpoint is: a method, a path, who may use it, and how it answers.
//
// There are three kinds of handlers. A value handler answers at once. A later handler answers when it can,
// such as for a long poll, and returns a function that gives up when the client has gone. A stream handler
// sends and receives by itself. None of them may block. A handler is bound to the parts of the supervisor
// that it serves, and sees no others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <boost/asio/awaitable.hpp>

#include "lib/http/server_exchange.h"
#include "lib/ports/http.h"
#include "supervisor/plan/identities.h"

namespace pgherd::supervisor {

enum class Need : std::uint8_t { open, user, admin, metrics };

struct Caller {
    supervise::Access access = supervise::Access::untrusted;
    std::optional<std::uint32_t> user;  // of the unix socket's peer
    bool unix_socket = false;
};
bool may(const Caller& caller, Need need);

using PathParameters = std::vector<std::string>;  // what stood for {…}, in order

struct ApiRequest {
    const HttpRequest& http;
    std::string body;
    PathParameters path;
    Caller caller;
};

using Respond = std::function<void(HttpResponse)>;
using GiveUp = std::move_only_function<void()>;  // may be empty
using ValueHandler = std::function<HttpResponse(ApiRequest&)>;
using LaterHandler = std::function<GiveUp(ApiRequest&, Respond)>;
using StreamHandler =
    std::function<boost::asio::awaitable<void>(std::shared_ptr<ServerExchange>, PathParameters)>;

struct Route {
    std::string_view method;
    std::string_view path;  // "/v1/changes/{id}"
    Need need = Need::admin;
    std::variant<ValueHandler, LaterHandler, StreamHandler> handler;
    std::size_t max_body = 1024 * 1024;
};

// "a,b" and repeated parameters, empty ones dropped.
std::vector<std::string> list_parameter(const HttpRequest& request, std::string_view name);

}  // namespace pgherd::supervisor
