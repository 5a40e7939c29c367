// Sends events (server-sent events, text/event-stream) to any number of readers, each at its own pace.
//
// A reader that takes nothing holds one piece of text and nobody else's time: it asks for what comes next
// only when the piece before has gone out. While nothing happens, a comment is sent now and then, because
// proxies between end a connection on which nothing moves. Knows nothing of what the events say.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/http/server_exchange.h"

namespace pgherd {

class Wakeup;

struct EventStreamOptions {
    std::size_t max_readers = 100;                  // more are told 503, so that health checks find room
    Duration heartbeat = std::chrono::seconds(45);  // common proxies wait for 50 or 60 seconds
    std::size_t reserved = 32;                      // further places, for privileged readers alone
};

class EventStream {
  public:
    // Gives the events after `last_id`, and moves it on. The text is empty when there are none, and not much
    // longer than 64 kB otherwise.
    using Next = std::function<std::string(std::string& last_id)>;
    explicit EventStream(Next next, EventStreamOptions options = {})
        : next_(std::move(next)), options_(options) {}

    // Answers a GET until the reader goes. Must not be called on after the EventStream has ended; the server
    // therefore ends first.
    boost::asio::awaitable<void> serve(std::shared_ptr<ServerExchange> exchange, HttpResponse head = {},
                                       bool privileged = false);
    // There is something new.
    void notify();

  private:
    Next next_;
    EventStreamOptions options_;
    std::vector<std::weak_ptr<Wakeup>> readers_;
};

}  // namespace pgherd
