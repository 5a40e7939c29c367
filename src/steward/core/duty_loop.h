// Calls one duty whenever there is a reason to, and remembers how it went.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "lib/ports/log.h"
#include "steward/core/duty.h"

namespace pgherd::steward {

class DutyLoop {
  public:
    struct State {
        bool attended = false;  // it has ended at least once
        std::string text;       // the latest report, or what failed
        std::string gist;       // of that text
        int failures = 0;       // in a row
        bool elsewhere = false;
        WallTime since;    // of this gist
        std::string mark;  // of the configuration with which the latest call began
    };
    // `changed` is called when the state is another one.
    DutyLoop(std::unique_ptr<Duty> duty, News& news, Log& log, std::function<void()> changed)
        : duty_(std::move(duty)), news_(news), log_(log), changed_(std::move(changed)) {
        duty_->on_change = changed_;
    }

    asio::awaitable<void> run();
    const Duty& duty() const { return *duty_; }
    State state() const;

  private:
    Instant take(const Result<Report>& report);

    std::unique_ptr<Duty> duty_;
    News& news_;
    Log& log_;
    std::function<void()> changed_;
    State state_;
};

}  // namespace pgherd::steward
