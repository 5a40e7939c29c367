#include "postgres/backups/written_time.h"

#include <algorithm>
#include <array>
#include <regex>
#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLongestTime = 100;
constexpr std::array<std::string_view, 12> kMonths{"january",   "february", "march",    "april",
                                                   "may",       "june",     "july",     "august",
                                                   "september", "october",  "november", "december"};
constexpr std::array<std::string_view, 7> kDays{"monday", "tuesday",  "wednesday", "thursday",
                                                "friday", "saturday", "sunday"};
// Abbreviations that mean the same everywhere. CST, CDT, IST and BST do not.
constexpr std::array<std::pair<std::string_view, std::string_view>, 24> kZones{
    {{"z", "Z"},      {"utc", "Z"},   {"gmt", "Z"},    {"wet", "Z"},    {"west", "+01"}, {"cet", "+01"},
     {"cest", "+02"}, {"eet", "+02"}, {"eest", "+03"}, {"sast", "+02"}, {"msk", "+03"},  {"hkt", "+08"},
     {"jst", "+09"},  {"kst", "+09"}, {"aest", "+10"}, {"aedt", "+11"}, {"nzst", "+12"}, {"nzdt", "+13"},
     {"est", "-05"},  {"edt", "-04"}, {"mst", "-07"},  {"mdt", "-06"},  {"pst", "-08"},  {"pdt", "-07"}}};
constexpr std::array<std::pair<std::string_view, Duration>, 4> kUnits{
    {{"second", 1s}, {"minute", 1min}, {"hour", 1h}, {"day", 24h}}};

// Takes the first match of the pattern out of the text, and gives its groups. Empty if there is none.
std::vector<std::string> take(std::string& text, const std::string& pattern) {
    std::smatch match;
    if (!std::regex_search(text, match, std::regex(pattern, std::regex::icase))) return {};
    std::vector<std::string> groups(match.begin(), match.end());
    text = match.prefix().str() + " " + match.suffix().str();
    return groups;
}

int number_of(const std::string& digits) {
    return static_cast<int>(parse_int(digits).value_or(0));
}

// Counts from 1, and takes three letters or more. 0: it is none of them.
int place_among(const auto& names, const std::string& word) {
    const auto found = std::ranges::find_if(
        names, [&](std::string_view name) { return word.size() >= 3 && name.starts_with(to_lower(word)); });
    return found == names.end() ? 0 : static_cast<int>(found - names.begin()) + 1;
}

std::optional<WallTime> relative_time(std::string text, WallTime now) {
    if (const auto epoch = take(text, R"(^@(\d{1,11})$)"); !epoch.empty())
        return WallTime(std::chrono::seconds(parse_int(epoch[1]).value_or(0)));
    const auto ago = take(text, R"(^(\d{1,5}) *([a-z]+?)s? +ago$)");
    for (const auto& [name, length] : kUnits)
        if (!ago.empty() && name.starts_with(to_lower(ago[2])))
            return std::chrono::floor<std::chrono::seconds>(now - number_of(ago[1]) * length);
    return std::nullopt;
}

// "2026-12-26", from a text without its time of day. Empty if there is no date.
std::string take_date(std::string& text) {
    const std::string month = R"(\b((?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*)\.?)";
    const auto date = [](const std::string& year, int in_year, const std::string& day) {
        return fmt::format("{}-{:02}-{:02}", year, in_year, number_of(day));
    };
    if (const auto found = take(text, R"(\b(\d{4})[-/](\d\d?)[-/](\d\d?)(T\b|\b))"); !found.empty())
        return date(found[1], number_of(found[2]), found[3]);
    if (const auto found = take(text, R"(\b(\d\d?)\.?[ -]+)" + month + R"([ ,-]+(\d{4})\b)"); !found.empty())
        return date(found[3], place_among(kMonths, found[2]), found[1]);
    if (const auto found = take(text, month + R"( +(\d\d?)\b(.*?) (\d{4})\b)"); !found.empty()) {
        text += found[3];
        return date(found[4], place_among(kMonths, found[1]), found[2]);
    }
    return {};
}

// `clock` has the groups hour, minute, second, fraction and half of the day.
std::string time_of_day(const std::vector<std::string>& clock) {
    int hour = number_of(clock[1]);
    if (!clock[5].empty() && hour >= 1 && hour <= 12) hour = hour % 12 + (iequals(clock[5], "pm") ? 12 : 0);
    return fmt::format("{:02}:{}:{:02}.{}", hour, clock[2], number_of(clock[3]), clock[4]);
}

// `rest` is what is left beside the date and the time of day.
Result<WrittenTime> in_zone(const std::string& local, std::string rest) {
    // In "UTC+2" people mean two hours ahead and POSIX two hours behind, so that is no offset.
    const auto offset = take(rest, R"((?:^| )([+-])(\d\d?):?(\d\d)?(?= |$))");
    std::string zone = offset.empty() ? "" : fmt::format("{}{:0>2}{}", offset[1], offset[2], offset[3]);
    std::string name;
    std::ranges::replace_if(rest, [](char c) { return c == ',' || c == '(' || c == ')'; }, ' ');
    for (const std::string& word : split(rest, ' ')) {
        if (word.empty() || place_among(kDays, word) != 0) continue;
        const auto known = std::ranges::find(kZones, to_lower(word), &decltype(kZones)::value_type::first);
        const bool is_abbreviation = std::regex_match(word, std::regex("[A-Za-z]{1,5}"));
        if (!offset.empty() && is_abbreviation) continue;
        const bool is_name = std::regex_match(word, std::regex("[A-Za-z]+(/[A-Za-z0-9_+-]+)+"));
        if (!zone.empty() || (known == kZones.end() && !is_name))
            return invalid(
                fmt::format("contains \"{}\", which does not identify a unique time zone; specify an offset, "
                            "such as +02:00, or a name, such as Europe/Berlin",
                            word));
        zone = is_name ? "Z" : known->second;
        if (is_name) name = word;
    }
    const auto time = parse_iso(local + (zone.empty() ? "Z" : zone));
    if (!time) return invalid("is out of range");
    if (zone.empty()) return invalid(fmt::format("needs a time zone, such as \"{}\" for UTC", to_iso(*time)));
    return WrittenTime{*time, name};
}

// "deploy 2026-12-26 10:00" is the name of something.
bool begins_like_a_time(std::string_view text) {
    const std::string word(text.substr(0, text.find_first_of(" ,.")));
    return !word.empty() && (is_digit(word[0]) || place_among(kDays, word) + place_among(kMonths, word) != 0);
}

}  // namespace

Result<std::optional<WrittenTime>> read_written_time(std::string_view text, WallTime now) {
    if (text.size() > kLongestTime) return std::nullopt;
    std::string rest(trim(text));
    for (std::size_t at = 0; (at = rest.find("\u00a0", at)) != std::string::npos;) rest.replace(at, 2, " ");
    if (const auto time = relative_time(rest, now)) return WrittenTime{*time, ""};
    if (!begins_like_a_time(rest)) return std::nullopt;
    rest = std::regex_replace(rest, std::regex(R"(^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(?=[Z+-]))"),
                              "$1-$2-$3T$4:$5:$6");
    rest = std::regex_replace(rest, std::regex(R"((\d)[Tt](\d\d:))"), "$1 $2");
    const auto clock = take(rest, R"((?:^| )(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?([ap]m\b)?)");
    if (clock.empty()) return std::nullopt;
    const std::string date = take_date(rest);
    if (date.empty())
        return invalid(
            fmt::format("the time \"{}\" has no valid date; use the format 2026-01-31", trim(text)));
    const auto time = in_zone(date + "T" + time_of_day(clock), rest);
    if (!time) return invalid(fmt::format("the time \"{}\" {}", trim(text), time.error().message));
    return *time;
}

}  // namespace pgherd::care
