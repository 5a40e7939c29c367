// Keeps the vitals of this member's server up to date, for all checks at once.
//
// It looks every few seconds while WAL is being written, and rarely otherwise. It keeps one session in the
// database `postgres`, because a new one would cost ten times as much as the look.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "steward/core/duty.h"
#include "steward/core/tools.h"
#include "steward/policy/vitals.h"

namespace pgherd::steward {

class ServerWatch {
  public:
    explicit ServerWatch(const Tools& tools) : tools_(tools) {}

    // Never returns. `changed` is called after each look.
    asio::awaitable<void> run(News& news, std::function<void()> changed);

    // The latest ones, which are kept while the server is down.
    const std::optional<care::ServerVitals>& vitals() const { return vitals_; }
    // Whether they are those of the server that is running now.
    bool is_current() const { return current_; }
    // Why the server cannot be asked, if that persists although it is running.
    const std::string& trouble() const { return trouble_; }
    // When a write was last noticed.
    Instant last_activity() const { return last_activity_; }
    // Until the next look has ended, or the deadline has passed.
    asio::awaitable<void> wait(Instant deadline) { return looked_.wait(deadline); }

  private:
    Async<void> look();

    const Tools& tools_;
    std::unique_ptr<sql::Connection> session_;
    std::optional<care::ServerVitals> vitals_;
    bool current_ = false;
    int failures_ = 0;  // in a row
    std::string trouble_;
    Instant last_activity_;
    Notifier looked_;
};

bool server_runs(const Situation& now);

}  // namespace pgherd::steward
