// Moments that return, written as a line of cron: minute, hour, day of the month, month, day of the week.
//
// A field is `*`, a number, a range, or a list of them, each with an optional step: `*/15`, `1-5`, `0,30`.
// Months and weekdays may be named (`mon-fri`), and `@daily` and its like stand for a whole line. If both
// kinds of days are given, one of them is enough, as in cron. Whoever wants another clock than UTC shifts the
// times that he gives and gets.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/base/time.h"

namespace pgherd {

struct Cron {
    // A bit for each value.
    std::uint64_t minutes = 0;
    std::uint64_t hours = 0;
    std::uint64_t days = 0;
    std::uint64_t months = 0;
    std::uint64_t weekdays = 0;  // 0 is Sunday
    bool either_day = false;     // the day of the month or that of the week
};

Result<Cron> parse_cron(std::string_view line);
// The latest moment of the schedule that is not after `now`. Nothing if there was none for years (February
// 30th).
std::optional<WallTime> latest_moment(const Cron& cron, WallTime now);

}  // namespace pgherd
