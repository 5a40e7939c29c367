#include "cli/kubectl/pod_log.h"

#include <algorithm>
#include <utility>

#include "lib/base/text.h"
#include "lib/http/url.h"

namespace pgherd::kubectl {
namespace {

constexpr Duration kBetweenFetches = std::chrono::seconds(1);

// A line of the supervisor is `TIME [SERVICE] TEXT`. Any other says why the container does not start, and is
// shown with the agent's.
std::string_view service_of(std::string_view line) {
    const std::size_t blank = line.find(' ');
    const std::size_t end = line.find("] ");
    const bool supervised =
        end != std::string_view::npos && blank < end && line[blank + 1] == '[' && is_digit(line.front());
    return supervised ? line.substr(blank + 2, end - blank - 2) : "postgresql";
}

}  // namespace

std::function<Result<std::vector<std::string>>()> PodLog::reader(std::string service) {
    return std::bind_front(&PodLog::read, this,
                           std::ref(readers_.emplace_back(Reader{.service = std::move(service)})));
}

Result<std::vector<std::string>> PodLog::read(Reader& reader) {
    reader.reads = true;
    if (now_() >= next_fetch_) {
        fetched_ = refresh();
        next_fetch_ = now_() + kBetweenFetches;
    }
    PGHERD_CHECK(fetched_);
    return std::exchange(reader.unread, {});
}

// Kubernetes takes sinceTime in whole seconds, so it repeats lines. Its times have a fixed width.
Status PodLog::refresh() {
    const std::string since = last_time_;
    PGHERD_TRY(const std::string text,
               fetch_("timestamps=true" + (since.empty() ? "" : "&sinceTime=" + percent_encode(since))));
    for (const std::string& stamped : split(text, '\n')) {
        const std::size_t blank = stamped.find(' ');
        if (blank == std::string::npos || !is_digit(stamped.front())) continue;
        const std::string time = stamped.substr(0, blank);
        if (time <= since) continue;
        last_time_ = std::max(last_time_, time);
        const std::string line = stamped.substr(blank + 1);
        for (Reader& reader : readers_)
            if ((reader.reads || since.empty()) && reader.service == service_of(line))
                reader.unread.push_back(line);
    }
    return {};
}

}  // namespace pgherd::kubectl
