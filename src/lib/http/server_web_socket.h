// Websockets on a connection of the server. Private to this module.
#pragma once

#include <memory>

#include "lib/http/transport.h"
#include "lib/http/web_socket.h"
#include "lib/ports/http.h"

namespace pgherd {

bool asks_for_web_socket(const HttpRequest& request);
// Answers such a request. `owner` of the transport lives as long as the websocket.
asio::awaitable<Result<std::unique_ptr<WebSocket>>> accept_web_socket(Transport& transport,
                                                                      std::shared_ptr<void> owner,
                                                                      const HttpRequest& request,
                                                                      WebSocketOptions options);

}  // namespace pgherd
