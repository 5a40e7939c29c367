#include "supervisor/daemon/api_server.h"

namespace pgherd::supervisor {

Result<std::unique_ptr<ApiServer>> ApiServer::listen(EventLoop& loop, const std::string& socket,
                                                     const std::string& http,
                                                     std::shared_ptr<Router> router) {
    const ServerExchangeHandler handler = [router](std::shared_ptr<ServerExchange> exchange) {
        return router->serve(std::move(exchange));
    };
    auto server = std::make_unique<ApiServer>();
    HttpServerOptions options;
    options.unix_socket = socket;
    PGHERD_TRY(server->unix_server_, HttpServer::listen(loop, options, handler));
    if (!http.empty()) PGHERD_CHECK(server->listen_on_tcp(loop, http, handler));
    return server;
}

Status ApiServer::listen_on_tcp(EventLoop& loop, const std::string& address,
                                const ServerExchangeHandler& handler) {
    HttpServerOptions options;
    PGHERD_TRY(options.listen, parse_endpoint(address.starts_with(':') ? "*" + address : address));
    PGHERD_TRY(tcp_server_, HttpServer::listen(loop, options, handler));
    options.listen.port = tcp_server_->port();
    if (options.listen.host == "*") options.listen.host = "::";
    http_address_ = to_string(options.listen);
    return {};
}

}  // namespace pgherd::supervisor
