// Sends what services write to log targets: Loki, OpenTelemetry or syslog.
//
// Each target reads the rings like any other reader, and has a queue. While the target cannot be reached,
// lines wait in the queue, up to a bound, and are sent again. A change of a target takes effect at once and
// keeps its queue.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "lib/base/scope.h"
#include "lib/eventloop/loop.h"
#include "lib/ports/log.h"
#include "supervisor/logs/forward_sender.h"
#include "supervisor/logs/hub.h"

namespace pgherd {

struct ForwardTarget {
    std::string type;  // "loki", "opentelemetry" or "syslog"
    std::string location;
    std::map<std::string, LogLabels, std::less<>> services;  // whose lines it gets, with the labels for them
};

struct ForwardPace {
    Duration batch = std::chrono::seconds(1);  // a line waits for others no longer
    Duration first_retry = std::chrono::seconds(1);
    Duration last_retry = std::chrono::seconds(15);
};

class LogForwarding {
  public:
    LogForwarding(EventLoop& loop, LogHub& hub, Log& log, ForwardPace pace = {});
    ~LogForwarding();

    // All targets by name. One that is missing here gets nothing any more, and what waited for it is dropped.
    void set_targets(std::map<std::string, ForwardTarget> targets);

    // At the end: sends what waits, for as long as `limit`, then calls `then`. A target that was out of reach
    // before has one more chance.
    void finish(Duration limit, std::function<void()> then);

  private:
    class Target;
    void check_finished();

    EventLoop& loop_;
    LogHub& hub_;
    Log& log_;
    ForwardPace pace_;
    std::map<std::string, std::unique_ptr<Target>> targets_;
    std::function<void()> finished_;
    Timer finish_limit_;
    Scope scope_;
};

}  // namespace pgherd
