// The API on its unix socket and, if wanted, on TCP.
#pragma once

#include <memory>
#include <string>

#include "lib/base/result.h"
#include "lib/http/server.h"
#include "supervisor/daemon/router.h"

namespace pgherd::supervisor {

class ApiServer {
  public:
    // Requests are answered as soon as the loop runs. `http` is "[host]:port", or empty for no TCP. Errors:
    // another supervisor has the socket; an address cannot be listened on.
    static Result<std::unique_ptr<ApiServer>> listen(EventLoop& loop, const std::string& socket,
                                                     const std::string& http, std::shared_ptr<Router> router);

    const std::string& http_address() const { return http_address_; }  // empty without TCP

  private:
    Status listen_on_tcp(EventLoop& loop, const std::string& address, const ServerExchangeHandler& handler);

    std::unique_ptr<HttpServer> unix_server_;
    std::unique_ptr<HttpServer> tcp_server_;
    std::string http_address_;
};

}  // namespace pgherd::supervisor
