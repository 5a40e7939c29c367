#include "cluster/spec/quantities.h"

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::cluster_document {
namespace {

struct Term {
    std::string number;
    std::string unit;  // in lower case
};

// "1h 30 min" has two terms. There are none if the text does not begin with a number.
std::vector<Term> terms_of(std::string_view text) {
    constexpr std::string_view kNumber = "0123456789.";
    std::vector<Term> terms;
    for (text = trim(text); !text.empty() && kNumber.contains(text.front());) {
        const std::string_view number = text.substr(0, text.find_first_not_of(kNumber));
        text.remove_prefix(number.size());
        const std::string_view unit = text.substr(0, text.find_first_of(kNumber));
        text.remove_prefix(unit.size());
        terms.push_back({.number = std::string(number), .unit = to_lower(trim(unit))});
    }
    return terms;
}

struct PeriodUnit {
    std::string_view names;  // separated by spaces
    std::string_view base;   // a unit of parse_duration()
    int factor = 1;
};
constexpr std::array<PeriodUnit, 8> kPeriodUnits{{{"ms millisecond milliseconds", "ms"},
                                                  {"s sec secs second seconds", "s"},
                                                  {"m min mins minute minutes", "min"},
                                                  {"h hr hrs hour hours", "h"},
                                                  {"d day days", "d"},
                                                  {"w week weeks", "d", 7},
                                                  {"mo mon mons month months", "d", 30},
                                                  {"y yr yrs year years", "d", 365}}};

const PeriodUnit* period_unit(const std::string& name) {
    for (const PeriodUnit& unit : kPeriodUnits)
        if (std::ranges::count(split(unit.names, ' '), name) > 0) return &unit;
    return nullptr;
}

// "m" means minutes only beside hours or seconds, as in Go's "1h30m".
bool is_ambiguous(const std::vector<Term>& terms) {
    const auto has = [&](std::string_view unit) { return std::ranges::count(terms, unit, &Term::unit) > 0; };
    return has("m") && !has("h") && !has("s");
}

}  // namespace

Result<Duration> parse_period(std::string_view text) {
    const std::vector<Term> terms = terms_of(text);
    if (auto usual = parse_duration(text); usual || terms.empty()) return usual;
    if (is_ambiguous(terms))
        return invalid(fmt::format("\"{0}\" is ambiguous; write {1}min for minutes or {1}mo for months", text,
                                   std::ranges::find(terms, "m", &Term::unit)->number));
    Duration sum{};
    for (const Term& term : terms) {
        const PeriodUnit* unit = period_unit(term.unit);
        if (!unit)
            return invalid(
                fmt::format("\"{}\" has an unknown unit (expected ms, s, min, h, d, w, mo or y)", text));
        PGHERD_TRY(const Duration part, parse_duration(term.number + std::string(unit->base)));
        if (part > (Duration::max() - sum) / unit->factor)
            return invalid(fmt::format("\"{}\" is out of range", text));
        sum += part * unit->factor;
    }
    return sum;
}

Result<std::int64_t> parse_size(std::string_view text) {
    auto usual = parse_bytes(text);
    const std::vector<Term> terms = terms_of(text);
    if (usual || terms.size() != 1) return usual;
    const auto& [number, unit] = terms.front();
    if (unit == "byte" || unit == "bytes") return parse_bytes(number);
    for (const std::string prefix : {"k", "m", "g", "t"})
        if (unit == prefix || unit == prefix + "i" || unit == prefix + "ib")
            return parse_bytes(fmt::format("{}{}b", number, prefix));
    return usual;
}

}  // namespace pgherd::cluster_document
