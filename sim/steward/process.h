// One life of a steward's process, on the virtual clock.
//
// Its coroutines run on a real io_context, but none of them waits for real time or for a descriptor.
// Destroying the process is a crash: its coroutines end where they wait.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "sim/clock.h"
#include "steward/core/duty_loop.h"

namespace pgherd::sim {

class StewardProcess {
  public:
    explicit StewardProcess(VirtualClock& clock) : clock_(clock), news_(clock) {}
    ~StewardProcess() { context_.reset(); }
    StewardProcess(const StewardProcess&) = delete;
    StewardProcess& operator=(const StewardProcess&) = delete;

    asio::io_context& context() { return *context_; }
    steward::News& news() { return news_; }

    void add(std::unique_ptr<steward::Duty> duty, std::function<void()> changed = [] {}) {
        loops_.push_back(
            std::make_unique<steward::DutyLoop>(std::move(duty), news_, clock_, log_, std::move(changed)));
        tasks_.spawn(loops_.back()->run());
    }
    void tell(const steward::Situation& now) { news_.tell(std::make_shared<const steward::Situation>(now)); }
    api::StewardUpdate update() const { return steward::update_of(loops_, *news_.latest(), "sim"); }

    // Runs all coroutines until they wait. Not from inside one of them.
    void work() {
        context_->restart();
        context_->poll();
    }

  private:
    class NoLog final : public Log {
        void write(const LogEvent& /*event*/) override {}
    };

    VirtualClock& clock_;
    NoLog log_;
    steward::News news_;
    std::vector<std::unique_ptr<steward::DutyLoop>> loops_;
    std::optional<asio::io_context> context_{std::in_place, 1};
    Tasks tasks_{*context_};
};

// Advances the clock by `duration`, and lets the steward work after each call, if there is a steward.
inline void run_for(VirtualClock& clock, const std::unique_ptr<StewardProcess>& steward, Duration duration) {
    bool over = false;
    clock.after(duration, [&over] { over = true; });
    do {
        if (steward) steward->work();
    } while (!over && clock.run_one());
}

}  // namespace pgherd::sim
