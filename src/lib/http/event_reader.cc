#include "lib/http/event_reader.h"

#include <algorithm>

namespace pgherd {

using namespace std::chrono_literals;

namespace {

constexpr Duration kAnswer = 5s;     // for the head of the answer
constexpr Duration kSilence = 100s;  // more than two of EventStream's heartbeats
constexpr Duration kSettled = 5s;    // a connection that has lasted so long was a success
constexpr Duration kShortestPause = 250ms;
constexpr Duration kLongestPause = 10s;
constexpr std::size_t kLongestEvent = 8 * 1024 * 1024;

ServerEvent parse_server_event(std::string_view lines) {
    ServerEvent event;
    while (!lines.empty()) {
        const std::string_view line = lines.substr(0, lines.find('\n'));
        lines.remove_prefix(std::min(lines.size(), line.size() + 1));
        const std::size_t colon = line.find(": ");
        if (colon == std::string_view::npos) continue;
        const std::string_view field = line.substr(0, colon), value = line.substr(colon + 2);
        if (field == "id") event.id = value;
        if (field == "event") event.type = value;
        if (field == "data") event.data = value;
    }
    return event;
}

}  // namespace

void EventReader::follow(std::vector<std::string> urls, HttpHeaders headers) {
    urls_ = std::move(urls);
    headers_ = std::move(headers);
    if (urls_.empty() || (std::ranges::contains(urls_, url_) && (stream_ || timer_))) return;
    failures_ = 0;
    url_ = urls_.front();
    connect();
}

void EventReader::connect() {
    HttpHeaders headers = headers_;
    headers.emplace_back("Accept", "text/event-stream");
    if (!last_id_.empty()) headers.emplace_back("Last-Event-ID", last_id_);
    unread_.clear();
    connected_ = false;
    timer_.reset();
    stream_ = client_.stream(
        "GET", url_, std::move(headers), {}, loop_.clock().now() + kAnswer,
        [this](std::string_view chunk) { take(chunk); }, [this](const auto&) { leave(); },
        [this](const HttpClientResponse& head) {
            const auto type = head.headers.find("content-type");
            connected_ = type != head.headers.end() && type->second.starts_with("text/event-stream");
            connected_since_ = loop_.clock().now();
            expect_more();
        });
}

void EventReader::leave() {
    const Instant now = loop_.clock().now();
    if (connected_ && now - connected_since_ >= kSettled) failures_ = 0;
    connected_ = false;
    stream_.reset();
    ++failures_;
    const auto present = std::ranges::find(urls_, url_);
    const bool last = present == urls_.end() || present + 1 == urls_.end();
    url_ = last ? urls_.front() : *(present + 1);
    Duration pause{};
    if (failures_ >= urls_.size())
        pause = std::min(kShortestPause * (1 << std::min<std::size_t>(failures_ - urls_.size(), 6)),
                         kLongestPause);
    timer_ = loop_.clock().call_at(now + pause, [this] { connect(); });
}

void EventReader::retry_now() {
    if (!stream_ && !urls_.empty()) connect();
}

void EventReader::expect_more() {
    timer_ = loop_.clock().call_at(loop_.clock().now() + kSilence, [this] { leave(); });
}

void EventReader::take(std::string_view chunk) {
    if (!connected_) return;
    expect_more();
    unread_ += chunk;
    std::vector<ServerEvent> events;
    std::size_t end = 0, begin = 0;
    while ((end = unread_.find("\n\n", begin)) != std::string::npos) {
        events.push_back(parse_server_event(std::string_view(unread_).substr(begin, end - begin)));
        begin = end + 2;
    }
    unread_.erase(0, begin);
    if (unread_.size() > kLongestEvent) return leave();
    for (const ServerEvent& event : events) {
        if (event.data.empty()) continue;
        last_id_ = event.id;
        on_event_(event);
        if (!connected_) return;
    }
}

}  // namespace pgherd
