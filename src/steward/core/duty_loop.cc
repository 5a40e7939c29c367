#include "steward/core/duty_loop.h"

#include <algorithm>

#include <fmt/format.h>

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;

constexpr Duration kFirstPause = 1s;  // after a failure; doubles each time
constexpr Duration kLongestPause = 1min;

}  // namespace

asio::awaitable<void> DutyLoop::run() {
    std::uint64_t attended = 0;
    Instant again = Instant::max();
    while (true) {
        while (news_.number() == attended && boottime_now() < again) co_await news_.wait(again);
        attended = news_.number();
        const SituationPtr begun = news_.latest();
        const Result<Report> report = co_await duty_->attend(news_);
        state_.mark = begun->mark;
        again = take(report);
    }
}

DutyLoop::State DutyLoop::state() const {
    State state = state_;
    if (std::string why = duty_->stuck(); !why.empty()) {
        state.text = std::move(why);
        ++state.failures;
    }
    return state;
}

// Gives when the duty wants to be called again.
Instant DutyLoop::take(const Result<Report>& report) {
    const State before = state_;
    state_.attended = true;
    state_.text = report ? report->text : report.error().message;
    state_.gist = report && !report->gist.empty() ? report->gist : state_.text;
    const bool well = report && !report->trouble;
    state_.failures = well ? 0 : before.failures + 1;
    state_.elsewhere = report && report->elsewhere;
    if (!before.attended || before.gist != state_.gist || (before.failures > 0) != (state_.failures > 0)) {
        state_.since = wall_now();
        if (!well)
            log_.warning(duty_->name(), state_.text);
        else if (!state_.text.empty())
            log_.info(duty_->name(), state_.text);
    }
    changed_();
    if (report) return report->again ? after(*report->again) : Instant::max();
    return after(std::min(kFirstPause * (1 << std::min(state_.failures - 1, 10)), kLongestPause));
}

}  // namespace pgherd::steward
