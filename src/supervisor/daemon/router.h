// Finds the endpoint of a request, asks whether the caller may use it, and has it answered.
//
// When a handler throws, its request is answered with 500, and everything else goes on.
#pragma once

#include <memory>
#include <vector>

#include "supervisor/daemon/password_cache.h"
#include "supervisor/daemon/route.h"
#include "supervisor/daemon/runtime.h"

namespace pgherd::supervisor {

class Router {
  public:
    Router(const Runtime& runtime, const supervise::Identities& identities, std::vector<Route> routes)
        : runtime_(runtime), identities_(identities), routes_(std::move(routes)) {}

    boost::asio::awaitable<void> serve(std::shared_ptr<ServerExchange> exchange);

  private:
    struct Found {
        const Route* route = nullptr;
        bool path_exists = false;
        PathParameters parameters;
    };
    Found find(const HttpRequest& request) const;
    Caller caller_of(const HttpRequest& request);
    boost::asio::awaitable<void> serve_value(std::shared_ptr<ServerExchange> exchange, const Route& route,
                                             ApiRequest request);
    boost::asio::awaitable<void> serve_later(std::shared_ptr<ServerExchange> exchange,
                                             const LaterHandler& handler, ApiRequest request);
    boost::asio::awaitable<void> serve_stream(std::shared_ptr<ServerExchange> exchange,
                                              const StreamHandler& handler, PathParameters parameters);
    void report(const HttpRequest& request, std::string_view what);

    const Runtime& runtime_;
    const supervise::Identities& identities_;
    std::vector<Route> routes_;
    PasswordCache passwords_;
};

}  // namespace pgherd::supervisor
