// Writes a log and remembers its newest lines, so that they can be asked for over REST (`pgherd ctl report`).
#pragma once

#include <chrono>
#include <deque>
#include <string>
#include <utility>

#include "lib/base/time.h"
#include "lib/eventloop/log.h"

namespace pgherd::app {

class RecentLog final : public Log {
  public:
    RecentLog(std::string name, LogLevel level, LogFormat format)
        : name_(name), writer_(std::move(name), level, format) {}

    void write(const LogEvent& event) override {
        writer_.write(event);
        if (event.level == LogLevel::debug) return;
        const auto now = std::chrono::floor<std::chrono::milliseconds>(wall_now()).time_since_epoch();
        lines_.push_back(format_log_line(event, name_, LogFormat::plain, now.count()));
        bytes_ += lines_.back().size();
        for (; bytes_ > kMaxBytes; lines_.pop_front()) bytes_ -= lines_.front().size();
    }
    std::string text() const {
        std::string text;
        for (const std::string& line : lines_) text += line;
        return text;
    }

  private:
    static constexpr std::size_t kMaxBytes = 128 * 1024;

    std::string name_;
    LogWriter writer_;
    std::deque<std::string> lines_;
    std::size_t bytes_ = 0;
};

}  // namespace pgherd::app
