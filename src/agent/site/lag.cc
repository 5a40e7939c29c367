#include "agent/site/lag.h"

#include <algorithm>

namespace pgherd::site {
namespace {

constexpr std::size_t kMostSamples = 4096;

}  // namespace

void Lag::primary_is_at(Lsn position, Instant now) {
    heard_ = now;
    // A restore or an upgrade has moved the primary back.
    std::erase_if(waiting_, [&](const Sample& sample) { return sample.position > position; });
    if (!waiting_.empty() && waiting_.back().position == position) return;
    if (waiting_.size() == kMostSamples) {
        bool drop = true;
        std::erase_if(waiting_, [&](const Sample&) { return drop = !drop; });
    }
    waiting_.push_back({position, now});
}

void Lag::replica_is_at(Lsn replayed) {
    const auto missing = std::ranges::upper_bound(waiting_, replayed, {}, &Sample::position);
    if (missing != waiting_.begin()) complete_ = std::prev(missing)->heard;
    waiting_.erase(waiting_.begin(), missing);
}

std::optional<Duration> Lag::since_complete(Instant now) const {
    return complete_.transform([&](Instant then) { return now - then; });
}

Duration Lag::at(Instant now, bool in_contact, std::optional<Duration> commit_age) const {
    commit_age = commit_age.transform([](Duration age) { return std::max(age, Duration::zero()); });
    if (!heard_ || (!complete_ && commit_age)) return commit_age.value_or(Duration::zero());
    if (in_contact) return waiting_.empty() ? Duration::zero() : now - waiting_.front().heard;
    const Duration known = now - (waiting_.empty() ? *heard_ : waiting_.front().heard);
    return std::min(known, commit_age.value_or(known));
}

}  // namespace pgherd::site
