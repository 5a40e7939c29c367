// The output of a member's container, divided by the services of its supervisor.
//
// All readers of one pod share its requests, and there is at most one a second.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "lib/base/result.h"
#include "lib/base/time.h"

namespace pgherd::kubectl {

class PodLog {
  public:
    // Gives the pod's log for a query such as "timestamps=true".
    using Fetch = std::function<Result<std::string>(const std::string& query)>;
    PodLog(Fetch fetch, std::function<Instant()> now) : fetch_(std::move(fetch)), now_(std::move(now)) {}

    // Each call of the reader gives the service's lines that are new to it. The log outlives its readers.
    std::function<Result<std::vector<std::string>>()> reader(std::string service);

  private:
    struct Reader {
        std::string service;
        bool reads = false;  // one that is never called collects nothing after the first request
        std::vector<std::string> unread;
    };
    Result<std::vector<std::string>> read(Reader& reader);
    Status refresh();

    Fetch fetch_;
    std::function<Instant()> now_;
    std::deque<Reader> readers_;
    std::string last_time_;  // of the last line, as Kubernetes has noted it
    Instant next_fetch_ = Instant::min();
    Status fetched_;
};

}  // namespace pgherd::kubectl
