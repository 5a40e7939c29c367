#include "postgres/backups/target.h"

#include <algorithm>
#include <regex>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "postgres/backups/written_time.h"

namespace pgherd::care {
namespace {

constexpr std::string_view kName = "name:";
constexpr std::size_t kLongestName = 63;  // of a restore point
constexpr std::size_t kLongest = 200;

Result<Target> name_target(std::string_view name) {
    if (name.empty() || name.size() > kLongestName)
        return invalid(
            fmt::format("\"{}\" is not a timestamp, and a restore point name must be 1 to {} bytes long",
                        name, kLongestName));
    return Target{.kind = Target::Kind::name, .text = std::string(name)};
}

// An LSN or a transaction, with its timeline or without.
std::optional<Target> place_target(std::string_view text) {
    const auto parts = split(text, '@');
    const auto timeline = parts.size() == 2 ? parse_uint(parts[1]).value_or(0) : 0;
    if (parts.size() > 1 && timeline == 0) return std::nullopt;
    Target target{.text = parts[0], .timeline = {static_cast<std::uint32_t>(timeline)}};
    if (const auto lsn = parse_lsn(parts[0])) {
        target.kind = Target::Kind::lsn;
        target.lsn = *lsn;
    } else if (const auto number = parse_uint(parts[0])) {
        target.kind = Target::Kind::transaction;
        target.transaction = *number;
        target.text = std::to_string(*number);  // PostgreSQL reads 0750 as octal
    } else {
        return std::nullopt;
    }
    return target;
}

}  // namespace

Target time_target(WallTime time) {
    return {.kind = Target::Kind::time, .text = to_iso(time), .time = time};
}

Result<Target> parse_target(std::string_view text, WallTime now) {
    text = trim(text);
    if (text.empty()) return invalid("no recovery target specified");
    if (text.size() > kLongest)
        return invalid(fmt::format("a recovery target must not exceed {} bytes", kLongest));
    if (text.find_first_of("\r\n") != std::string_view::npos)
        return invalid("expected one recovery target, got several lines");
    if (text == "latest") return Target{};
    if (text.starts_with(kName)) return name_target(text.substr(kName.size()));
    if (std::regex_match(std::string(text), std::regex(R"(\d{8}-\d{6}F(_\d{8}-\d{6}[DI])?)")))
        return Target{.kind = Target::Kind::backup, .text = std::string(text)};
    if (const auto place = place_target(text)) return *place;
    PGHERD_TRY(const auto written, read_written_time(text, now));
    if (!written) return name_target(text);
    Target target = time_target(written->time);
    target.zone = written->zone;
    return target;
}

}  // namespace pgherd::care
