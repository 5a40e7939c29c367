// Connecting to whichever host takes writes now.
//
// Every host is tried by itself, all at the same time: an attempt ends after `bound`, and the next one on
// that host follows `pause` later. The first that takes writes wins; the others are dropped.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/writes/hosts.h"
#include "lib/base/text.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"
#include "postgres/sql/connection.h"

namespace pgherd::writes {

struct Connected {
    std::unique_ptr<sql::Connection> connection;
    std::string label;
};

struct ConnectPace {
    Duration bound = std::chrono::milliseconds(300);
    Duration pause = std::chrono::milliseconds(20);
};

// One race. It is over with its first connection.
class HostRace {
  public:
    HostRace(EventLoop& loop, const std::vector<HostSettings>& hosts, ConnectPace pace);
    ~HostRace() { tasks_.close(); }
    HostRace(const HostRace&) = delete;
    HostRace& operator=(const HostRace&) = delete;

    // Waits until a host is connected, `until` has passed or somebody has called interrupt().
    asio::awaitable<std::optional<Connected>> first(Instant until);
    void interrupt() { state_->changed.notify(); }

    // What each host said last: `10.0.0.1:5432: connection refused; 10.0.0.2:5432: …`.
    std::string troubles() const { return join(state_->troubles, "; "); }

  private:
    // An attempt that was cancelled may still end after the race.
    struct State {
        std::optional<Connected> first;
        std::vector<std::string> troubles;
        Notifier changed;
    };
    static Async<std::unique_ptr<sql::Connection>> open(const State& state,
                                                        sql::ConnectionParameters parameters,
                                                        ConnectPace pace);
    static asio::awaitable<void> try_host(std::shared_ptr<State> state, std::size_t index, HostSettings host,
                                          ConnectPace pace);

    std::shared_ptr<State> state_ = std::make_shared<State>();
    Tasks tasks_;
};

}  // namespace pgherd::writes
