#include "platform/operator/quantity.h"

#include <charconv>
#include <cmath>
#include <string_view>

namespace pgherd::kube_operator {

std::optional<double> quantity_of(const Json& value) {
    if (value.is_number()) return value.to_number<double>();
    if (!value.is_string()) return std::nullopt;
    const std::string_view text = value.get_string();
    double number = 0;
    const auto [end, error] =
        std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
    if (error != std::errc()) return std::nullopt;
    const std::string_view unit = text.substr(static_cast<std::size_t>(end - text.data()));
    if (unit.empty()) return number;
    if (unit == "m") return number / 1000;
    const bool binary = unit.size() == 2 && unit.back() == 'i';
    const std::size_t power = std::string_view(binary ? "KMGTPE" : "kMGTPE").find(unit.front());
    if (power == std::string_view::npos || (!binary && unit.size() > 1)) return std::nullopt;
    return number * std::pow(binary ? 1024.0 : 1000.0, static_cast<double>(power + 1));
}

}  // namespace pgherd::kube_operator
