#include "steward/core/duty_loop.h"

#include <algorithm>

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
        while (news_.number() == attended && clock_.now() < again) co_await news_.wait(again);
        attended = news_.number();
        const SituationPtr begun = news_.latest();
        const Result<Report> report = co_await duty_->attend(news_);
        mark_ = begun->mark;
        again = take(report);
    }
}

int DutyLoop::failures() const {
    return failures_ + (duty_->stuck().empty() ? 0 : 1);
}

api::DutyReport DutyLoop::report() const {
    api::DutyReport report{.name = std::string(duty_->name())};
    duty_->show(report);
    if (!latest_) return report;
    const std::string stuck = duty_->stuck();
    report.state = failures() > 0 ? api::DutyState::failing : api::DutyState::well;
    report.text = stuck.empty() ? latest_->text : stuck;
    report.since = to_iso(since_);
    report.mark = mark_;
    report.warning = latest_->warning;
    if (stuck.empty() && (latest_->trouble || latest_->warning)) report.hint = latest_->hint;
    report.elsewhere = latest_->elsewhere;
    return report;
}

// Gives when the duty wants to be called again.
Instant DutyLoop::take(const Result<Report>& result) {
    Report report = result ? *result : Report{.text = result.error().message, .trouble = true};
    if (report.gist.empty()) report.gist = report.text;
    failures_ = report.trouble ? failures_ + 1 : 0;
    if (!latest_ || latest_->gist != report.gist || latest_->trouble != report.trouble) {
        since_ = clock_.wall();
        if (report.trouble)
            log_.warning(duty_->name(), report.text);
        else if (!report.text.empty())
            log_.info(duty_->name(), report.text);
    }
    if (!result) report.again = std::min(kFirstPause * (1 << std::min(failures_ - 1, 10)), kLongestPause);
    const Instant now = clock_.now();
    const Instant again = now + std::min(report.again.value_or(Duration::max()), Instant::max() - now);
    latest_ = std::move(report);
    changed_();
    return again;
}

api::StewardUpdate update_of(const std::vector<std::unique_ptr<DutyLoop>>& loops, const Situation& now,
                             const std::string& scope) {
    api::StewardReport report;
    Exposition metrics({{"scope", scope}, {"name", now.self}});
    metrics.family("pgherd_steward_duty_failures");
    for (const auto& loop : loops)
        if (report.duties.emplace_back(loop->report()).state != api::DutyState::starting)
            metrics.sample(loop->failures(), {{"duty", loop->duty().name()}});
    for (const auto& loop : loops) loop->duty().show_metrics(metrics);
    if (!now.care_mistake.empty())
        report.duties.push_back(
            {.name = "configuration", .state = api::DutyState::failing, .text = now.care_mistake});
    return {std::move(report), metrics.take()};
}

}  // namespace pgherd::steward
