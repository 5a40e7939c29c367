#include "cluster/model/timeline_set.h"

#include <algorithm>

namespace pgherd {

void TimelineSet::add(Range range) {
    constexpr std::size_t kMostRanges = 8;
    while (!ranges_.empty() && ranges_.back().last.value + std::uint64_t{1} >= range.first.value) {
        range = {std::min(range.first, ranges_.back().first), std::max(range.last, ranges_.back().last)};
        ranges_.pop_back();
    }
    ranges_.push_back(range);
    if (ranges_.size() <= kMostRanges) return;
    ranges_[1].first = ranges_[0].first;
    ranges_.erase(ranges_.begin());
}

bool TimelineSet::contains(Timeline timeline) const {
    return std::ranges::any_of(
        ranges_, [&](const Range& range) { return range.first <= timeline && timeline <= range.last; });
}

}  // namespace pgherd
