#include "cluster/spec/cron.h"

#include <algorithm>
#include <array>
#include <bit>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd {
namespace {

struct Field {
    std::string_view name;
    std::int64_t least;
    std::int64_t most;
    std::string_view names = {};  // of the values from `least` on
};
constexpr std::array<Field, 5> kFields{
    {{"minute", 0, 59},
     {"hour", 0, 23},
     {"day of the month", 1, 31},
     {"month", 1, 12,
      "january february march april may june july august september october november december"},
     {"weekday", 0, 7, "sunday monday tuesday wednesday thursday friday saturday"}}};
constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kNicknames{
    {{"@hourly", "0 * * * *"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@weekly", "0 0 * * 0"},
     {"@monthly", "0 0 1 * *"},
     {"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"}}};

// A number, or a name of which three letters are enough; -1 if it is neither.
std::int64_t value_of(std::string_view word, const Field& field) {
    const std::vector<std::string> names = split(field.names, ' ');
    for (std::size_t at = 0; at < names.size() && word.size() >= 3; ++at)
        if (names[at].starts_with(to_lower(word))) return field.least + std::int64_t(at);
    return parse_int(word).value_or(-1);
}

bool has(std::uint64_t bits, unsigned value) {
    return (bits >> value & 1) != 0;
}

// "*", "5", "1-5", each with "/2" or without it.
Result<std::uint64_t> parse_item(std::string_view item, const Field& field) {
    const auto wrong = [&] {
        return invalid(fmt::format("the {} must be a number from {} to {}, got \"{}\"", field.name,
                                   field.least, field.most, item));
    };
    const auto slash = item.find('/');
    const std::string_view range = item.substr(0, slash);
    const auto step = slash == std::string_view::npos ? 1 : parse_int(item.substr(slash + 1)).value_or(0);
    std::int64_t first = field.least, last = field.most;
    if (range != "*") {
        const auto dash = range.find('-');
        first = value_of(range.substr(0, dash), field);
        if (dash != std::string_view::npos)
            last = value_of(range.substr(dash + 1), field);
        else if (slash == std::string_view::npos)
            last = first;
    }
    if (field.name == "weekday" && first > 0 && last == 0) last = 7;  // "sat-sun"
    if (step < 1 || first < field.least || last > field.most || first > last) return wrong();
    std::uint64_t bits = 0;
    for (std::int64_t value = first; value <= last; value += std::min(step, field.most + 1))
        bits |= std::uint64_t(1) << value;
    return bits;
}

bool matches(const Cron& cron, std::chrono::sys_days day) {
    const std::chrono::year_month_day date(day);
    const bool in_month = has(cron.days, unsigned(date.day()));
    const bool in_week = has(cron.weekdays, std::chrono::weekday(day).c_encoding());
    return has(cron.months, unsigned(date.month())) &&
           (cron.either_day ? in_month || in_week : in_month && in_week);
}

// The highest value that is not above `limit`.
std::optional<int> highest(std::uint64_t bits, int limit) {
    bits &= ~std::uint64_t(0) >> (63 - limit);
    return bits == 0 ? std::nullopt : std::optional(63 - std::countl_zero(bits));
}

}  // namespace

Result<Cron> parse_cron(std::string_view line) {
    std::string fields(trim(line));
    for (const auto& [nickname, meaning] : kNicknames)
        if (iequals(fields, nickname)) fields = meaning;
    std::ranges::replace(fields, '\t', ' ');
    std::vector<std::string> words;
    for (std::string& word : split(fields, ' '))
        if (!word.empty()) words.push_back(word == "?" ? "*" : std::move(word));
    if (words.size() != kFields.size())
        return invalid(
            fmt::format("expected a cron expression with five fields, such as \"0 1 * * 0\" (Sundays at "
                        "01:00 UTC), got \"{}\"",
                        line));
    std::array<std::uint64_t, 5> bits{};
    for (std::size_t at = 0; at < kFields.size(); ++at)
        for (const std::string& item : split(words[at], ',')) {
            PGHERD_TRY(const std::uint64_t values, parse_item(item, kFields[at]));
            bits[at] |= values;
        }
    if (has(bits[4], 7)) bits[4] |= 1;  // Sunday has two numbers
    return Cron{.minutes = bits[0],
                .hours = bits[1],
                .days = bits[2],
                .months = bits[3],
                .weekdays = bits[4],
                .either_day = !words[2].starts_with('*') && !words[4].starts_with('*')};
}

std::optional<WallTime> latest_moment(const Cron& cron, WallTime now) {
    using namespace std::chrono;
    constexpr int kDays = 8 * 366 + 1;  // as far as two leap days can be apart
    const auto today = floor<days>(now);
    for (int back = 0; back < kDays; ++back) {
        const sys_days day = today - days(back);
        if (!matches(cron, day)) continue;
        const int until = back == 0 ? int(floor<minutes>(now - today).count()) : 24 * 60 - 1;
        auto hour = highest(cron.hours, until / 60);
        std::optional<int> minute;
        if (hour) minute = highest(cron.minutes, *hour == until / 60 ? until % 60 : 59);
        if (hour && !minute && *hour > 0) {  // no minute is left in this hour
            hour = highest(cron.hours, *hour - 1);
            minute = highest(cron.minutes, 59);
        }
        if (hour && minute) return WallTime(day + hours(*hour) + minutes(*minute));
    }
    return std::nullopt;
}

}  // namespace pgherd
