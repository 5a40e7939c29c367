#include "supervisor/logs/forward_queue.h"

#include <algorithm>

#include <fmt/format.h>

namespace pgherd {

namespace {

std::size_t cost(const ForwardedLine& line) {
    return sizeof line + line.service.size() + line.text.size();
}

}  // namespace

void ForwardQueue::push(ForwardedLine line) {
    // Lines that were read together have the same time. Loki would shuffle them, and drop those that are
    // equal.
    const bool clock_was_set_back = latest_ - line.time > std::chrono::seconds(1);
    if (line.time <= latest_ && !clock_was_set_back) line.time = latest_ + std::chrono::microseconds(1);
    latest_ = line.time;
    bytes_ += cost(line);
    lines_.push_back(std::move(line));
    while (bytes_ > max_bytes_ && lines_.size() > 1) {
        bytes_ -= cost(lines_.front());
        lines_.pop_front();
        ++lost_;
    }
}

std::vector<ForwardedLine> ForwardQueue::take(std::size_t lines) {
    std::vector<ForwardedLine> taken;
    const std::size_t count = std::min(lines, lines_.size());
    taken.reserve(count + 1);
    if (lost_ > 0 && count > 0) {
        taken.push_back({lines_.front().service, lines_.front().time,
                         fmt::format("(... {} lines lost: the log target took too long ...)", lost_)});
        lost_ = 0;
    }
    for (std::size_t i = 0; i < count; ++i) {
        bytes_ -= cost(lines_.front());
        taken.push_back(std::move(lines_.front()));
        lines_.pop_front();
    }
    return taken;
}

}  // namespace pgherd
