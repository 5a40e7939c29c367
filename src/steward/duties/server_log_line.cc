#include "steward/duties/server_log_line.h"

#include <algorithm>
#include <chrono>

#include "lib/base/utf8.h"

namespace pgherd::steward {
namespace {

constexpr std::size_t kLongestLine = 4096;  // a pipe takes so much as a whole, and the supervisor as one line
constexpr std::string_view kCut = "…";

LogLevel level_of(std::string_view severity) {
    if (severity == "PANIC" || severity == "FATAL" || severity == "ERROR") return LogLevel::error;
    if (severity == "WARNING") return LogLevel::warning;
    return severity.starts_with("DEBUG") ? LogLevel::debug : LogLevel::info;
}

// Takes at least `bytes` away from the end, if there are so many.
void shorten(std::string& text, std::size_t bytes) {
    std::size_t end = text.size() - std::min(text.size(), bytes + kCut.size());
    while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;  // inside a character
    text.resize(end);
    text += kCut;
}

}  // namespace

std::string server_log_line(const care::ServerLogEvent& event, std::string_view name, LogFormat format,
                            WallTime now) {
    LogEvent line{level_of(event.severity), "postgres", to_utf8(event.text), {}};
    if (!event.severity.empty()) line.fields.emplace_back("severity", event.severity);
    for (const auto& [key, value] : event.fields) line.fields.emplace_back(key, to_utf8(value));
    const auto at = std::chrono::floor<std::chrono::milliseconds>(event.time.value_or(now));
    while (true) {
        std::string text = format_log_line(line, name, format, at.time_since_epoch().count());
        const std::size_t excess = text.size() - std::min(text.size(), kLongestLine);
        if (excess == 0) return text;
        std::string* longest = &line.text;
        for (auto& [key, value] : line.fields)
            if (value.size() > longest->size()) longest = &value;
        // Characters may be longer in the line than here, so a text loses no more than half of itself at a
        // time.
        shorten(*longest, std::min(excess, longest->size() / 2 + 1));
    }
}

}  // namespace pgherd::steward
