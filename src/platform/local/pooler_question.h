// Asks a member whether its PgBouncer keeps prepared statements, which most drivers use by default.
//
// The steward knows that a moment after its start, and has no event for it. So the question is repeated, for
// a few seconds at the most.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "lib/http/client.h"

namespace pgherd::local {

class PoolerQuestion {
  public:
    // Called once, from the loop. Nothing = the steward has not told.
    using Answer = std::function<void(std::optional<bool> prepared_statements)>;
    PoolerQuestion(EventLoop& loop, std::uint16_t rest_port, Answer answer);

  private:
    void ask();

    EventLoop& loop_;
    HttpClient client_;
    std::string url_;
    Instant deadline_;
    Answer answer_;
    Timer again_;
};

}  // namespace pgherd::local
