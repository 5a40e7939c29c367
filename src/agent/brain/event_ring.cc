#include "agent/brain/event_ring.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::agent {
namespace {

constexpr std::size_t kPiece = 64 * 1024;

}  // namespace

std::string EventRing::format(std::string_view id, std::string_view type, std::string_view data) {
    return fmt::format("id: {}\nevent: {}\ndata: {}\n\n", id, type, data);
}

void EventRing::add(std::string_view type, std::string_view data, Keep keep) {
    if (keep == Keep::latest) {
        auto earlier = std::ranges::find(events_, type, &Event::type);
        if (earlier != events_.end()) {
            bytes_ -= earlier->text.size();
            events_.erase(earlier);
        }
    }
    ++last_;
    events_.push_back({last_, std::string(type), format(last_id(), type, data)});
    bytes_ += events_.back().text.size();
    while (bytes_ > max_bytes_ && events_.size() > 1) {
        bytes_ -= events_.front().text.size();
        dropped_ = events_.front().number;
        events_.pop_front();
    }
}

std::optional<std::string> EventRing::after(std::string& id) const {
    if (!id.starts_with(name_ + "-")) return std::nullopt;
    auto known = parse_int(std::string_view(id).substr(name_.size() + 1));
    if (!known || *known < 0 || std::uint64_t(*known) < dropped_ || std::uint64_t(*known) > last_)
        return std::nullopt;
    std::string text;
    for (auto next = std::ranges::upper_bound(events_, std::uint64_t(*known), {}, &Event::number);
         next != events_.end() && (text.empty() || text.size() + next->text.size() <= kPiece); ++next) {
        text += next->text;
        id = id_of(next->number);
    }
    return text;
}

}  // namespace pgherd::agent
