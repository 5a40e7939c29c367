#include "steward/import_plan/texts.h"

#include <array>
#include <cmath>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"

namespace pgherd::importing {

std::string size_text(std::int64_t bytes) {
    static constexpr std::array kUnits{"kB", "MB", "GB", "TB"};
    double value = static_cast<double>(bytes) / 1024;
    std::size_t unit = 0;
    for (; value >= 1024 && unit + 1 < kUnits.size(); ++unit) value /= 1024;
    return fmt::format("{:.{}f} {}", value, value < 10 && unit > 0 ? 1 : 0, kUnits[unit]);
}

std::string name_list(std::vector<std::string> names) {
    constexpr std::size_t kShown = 50;
    const std::size_t count = names.size();
    if (count > kShown) names.resize(kShown);
    return to_utf8(join(names, ", ")) + (count > kShown ? fmt::format(" and {} more", count - kShown) : "");
}

std::string time_left(std::int64_t done, std::int64_t remaining, Duration spent) {
    if (done <= 0 || remaining <= 0 || spent < std::chrono::seconds(1)) return {};
    const double seconds = std::chrono::duration<double>(spent).count() * static_cast<double>(remaining) /
                           static_cast<double>(done);
    if (seconds < 120) return fmt::format(", about {:.0f} s left", std::ceil(seconds));
    if (seconds < 7200) return fmt::format(", about {:.0f} min left", seconds / 60);
    return fmt::format(", about {:.1f} h left", seconds / 3600);
}

std::string name_array(const std::vector<std::string>& names) {
    std::vector<std::string> literals;
    for (const std::string& name : names) literals.push_back(quote_literal(name));
    return fmt::format("ARRAY[{}]::name[]", join(literals, ", "));
}

}  // namespace pgherd::importing
