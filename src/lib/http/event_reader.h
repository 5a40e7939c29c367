// Follows the events (server-sent events) of one of several servers that tell the same: those of the agents
// of a cluster.
//
// When the server ends, says nothing any more or has no events, the next one is asked; when all have been
// asked in vain, after a pause that grows. Whoever comes back says what it had last, so that nothing is
// missed as long as the server remembers; otherwise its first event shows how everything is. Understands the
// form in which EventStream's servers write: one line of data.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/http/client.h"

namespace pgherd {

struct ServerEvent {
    std::string id;
    std::string type;
    std::string data;
};

class EventReader {
  public:
    using OnEvent = std::function<void(const ServerEvent&)>;
    // The client outlives the reader. `on_event` may call `leave`, but not end the reader.
    EventReader(EventLoop& loop, HttpClient& client, OnEvent on_event)
        : loop_(loop), client_(client), on_event_(std::move(on_event)) {}

    // The URLs to choose from, the best first. Connects, unless it follows one of them already.
    void follow(std::vector<std::string> urls, HttpHeaders headers);
    // Events come as soon as there are any.
    bool connected() const { return connected_; }
    // The server that it follows, or will ask next.
    const std::string& url() const { return url_; }
    // Goes to the next server: this one has said that it does not know how things are.
    void leave();
    // Ends the pause between two attempts.
    void retry_now();

  private:
    void connect();
    void take(std::string_view chunk);
    void expect_more();

    EventLoop& loop_;
    HttpClient& client_;
    OnEvent on_event_;
    std::vector<std::string> urls_;
    HttpHeaders headers_;
    std::string url_;      // the present server
    std::string last_id_;  // of its latest event, or of the server's before
    std::string unread_;   // the beginning of an event
    std::size_t failures_ = 0;
    bool connected_ = false;
    Instant connected_since_;
    std::unique_ptr<HttpStream> stream_;
    Timer timer_;  // until the next attempt, or until the server is given up
};

}  // namespace pgherd
