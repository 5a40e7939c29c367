// Calls one duty whenever there is a reason to, and remembers how it went.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/ports/log.h"
#include "steward/core/duty.h"

namespace pgherd::steward {

class DutyLoop {
  public:
    // `changed` is called when the report is another one.
    DutyLoop(std::unique_ptr<Duty> duty, News& news, const Clock& clock, Log& log,
             std::function<void()> changed)
        : duty_(std::move(duty)), news_(news), clock_(clock), log_(log), changed_(std::move(changed)) {
        duty_->on_change = changed_;
    }

    asio::awaitable<void> run();
    const Duty& duty() const { return *duty_; }
    api::DutyReport report() const;
    int failures() const;  // in a row

  private:
    Instant take(const Result<Report>& result);

    std::unique_ptr<Duty> duty_;
    News& news_;
    const Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    std::optional<Report> latest_;  // with the text of what failed, and always a gist
    int failures_ = 0;
    WallTime since_;    // of this gist
    std::string mark_;  // of the configuration with which the latest call began
};

// All that the steward tells its agent.
api::StewardUpdate update_of(const std::vector<std::unique_ptr<DutyLoop>>& loops, const Situation& now,
                             const std::string& scope);

}  // namespace pgherd::steward
