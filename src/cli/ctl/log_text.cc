#include "cli/ctl/log_text.h"

#include <algorithm>
#include <ctime>

#include "lib/base/text.h"

namespace pgherd::ctl {
namespace {

constexpr std::string_view kTimeForm = "0000-00-00 00:00:00";
constexpr std::size_t kTimeWithin = 24;  // bytes from the beginning, as after {"timestamp":"

bool begins_with_time(std::string_view text) {
    const auto fits = [](char c, char form) {
        return form == '0' ? is_digit(c) : c == form || (form == ' ' && c == 'T');
    };
    return std::ranges::equal(text.substr(0, kTimeForm.size()), kTimeForm, fits);
}

WallTime as_local_time(WallTime read_as_utc) {
    const std::time_t seconds = std::chrono::system_clock::to_time_t(read_as_utc);
    std::tm parts{};
    ::gmtime_r(&seconds, &parts);
    parts.tm_isdst = -1;
    return read_as_utc + std::chrono::seconds(std::mktime(&parts) - seconds);
}

}  // namespace

std::optional<WallTime> time_in(std::string_view line) {
    for (std::size_t skipped = 0; !begins_with_time(line); ++skipped) {
        if (line.empty() || skipped == kTimeWithin) return std::nullopt;
        line.remove_prefix(1);
    }
    const std::string time(line.substr(0, line.find_first_not_of(".0123456789", kTimeForm.size())));
    const std::string_view rest = trim(line.substr(time.size()));
    if (rest.starts_with('+') || rest.starts_with('-'))
        if (const auto with_offset =
                parse_iso(time + std::string(rest.substr(0, rest.find_first_not_of("+-:0123456789")))))
            return *with_offset;
    const auto parsed = parse_iso(time + "Z");
    if (!parsed) return std::nullopt;
    const bool utc = rest.starts_with('Z') || rest.starts_with("UTC") || rest.starts_with("GMT");
    return utc ? *parsed : as_local_time(*parsed);
}

std::string_view text_of_service(std::string_view line) {
    const std::size_t end = line.find("] ");
    return begins_with_time(line) && end != std::string_view::npos ? line.substr(end + 2) : line;
}

bool is_written_by_pgherd(std::string_view text) {
    if (text.starts_with("pgherd") || text.starts_with(R"({"time":)")) return true;
    if (!begins_with_time(text)) return false;
    const std::string_view rest = text_of_service(text);
    return rest.starts_with("INFO ") || rest.starts_with("WARNING ") || rest.starts_with("ERROR ") ||
           rest.starts_with("DEBUG ");
}

bool repeats_postgres(std::string_view text) {
    if (text.starts_with('{')) return text.contains(R"("event":"postgres")");
    return text.substr(0, text.find(']') + 1).ends_with(" postgres]");
}

Lines lines_after(const Lines& earlier, const Lines& later) {
    for (auto from = earlier.begin(); from != earlier.end(); ++from)
        if (const auto [left, first_new] = std::mismatch(from, earlier.end(), later.begin(), later.end());
            left == earlier.end())
            return {first_new, later.end()};
    return later;
}

std::string printable(std::string_view text) {
    std::string shown(text);
    std::ranges::replace_if(
        shown, [](char c) { return (static_cast<unsigned char>(c) < ' ' && c != '\t') || c == '\x7f'; }, '?');
    return shown;
}

}  // namespace pgherd::ctl
