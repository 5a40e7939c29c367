#include "cluster/spec/scalars.h"

#include <boost/json/array.hpp>
#include <fmt/format.h>

namespace pgherd::cluster_document {
namespace {

using namespace std::chrono_literals;

constexpr std::array<std::pair<std::string_view, std::int64_t>, 4> kDurations{
    {{"d", Duration(24h).count()},
     {"h", Duration(1h).count()},
     {"min", Duration(1min).count()},
     {"s", Duration(1s).count()}}};
constexpr std::array<std::pair<std::string_view, std::int64_t>, 3> kSizes{
    {{"GB", std::int64_t(1) << 30}, {"MB", std::int64_t(1) << 20}, {"kB", std::int64_t(1) << 10}}};

// In the largest unit of which it is a multiple.
std::string with_unit(std::int64_t number, const auto& units, std::string_view smallest) {
    for (const auto& [unit, size] : units)
        if (number != 0 && number % size == 0) return fmt::format("{}{}", number / size, unit);
    return number == 0 ? "0" : fmt::format("{}{}", number, smallest);
}

}  // namespace

Json to_json(Duration duration) {
    if (duration % 1s != Duration::zero()) return Json(fmt::format("{}ms", duration / 1ms));
    return Json(with_unit(duration.count(), kDurations, ""));
}

Json to_json(Bytes bytes) {
    return Json(with_unit(bytes.value, kSizes, "B"));
}

Json to_json(const std::vector<std::string>& list) {
    boost::json::array array;
    for (const std::string& item : list) array.emplace_back(item);
    return array;
}

Json to_json(const std::map<std::string, std::string>& settings) {
    JsonObject object;
    for (const auto& [name, value] : settings) object[name] = value;
    return object;
}

}  // namespace pgherd::cluster_document
