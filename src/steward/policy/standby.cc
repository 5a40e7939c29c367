#include "steward/policy/standby.h"

#include <algorithm>
#include <array>

namespace pgherd::care {
namespace {

using namespace std::chrono_literals;

constexpr Duration kStandbyPatience = 5s;    // until something is wrong
constexpr Duration kArchivePatience = 1min;  // for the repository to give the file

// The place in the WAL. The timeline in front of it may be any that leads there.
std::string_view segment(std::string_view file) {
    return file.substr(std::min<std::size_t>(file.size(), 8));
}

struct StandbyRule {
    std::string_view name;
    bool (*when)(const StandbyFacts&);
    StandbyOrder order;
};

constexpr std::array<StandbyRule, 5> kStandbyRules{{
    {"follows", [](const StandbyFacts& f) { return f.follows; }, StandbyOrder::leave},
    {"misses nothing",
     [](const StandbyFacts& f) { return f.missed.empty() || f.missed_for < kStandbyPatience; },
     StandbyOrder::wait},
    {"the primary has the WAL",
     [](const StandbyFacts& f) { return f.oldest.empty() || segment(f.oldest) <= segment(f.missed); },
     StandbyOrder::wait},
    {"the primary has removed WAL that this standby needs; fetching it from the repository",
     [](const StandbyFacts& f) { return f.has_repository && f.missed_for < kArchivePatience; },
     StandbyOrder::fetch},
    {"the WAL that this standby needs is no longer available; re-cloning the standby",
     [](const StandbyFacts&) { return true; }, StandbyOrder::copy},
}};

}  // namespace

StandbyStep next_step(const StandbyFacts& facts) {
    const auto& rule =
        *std::ranges::find_if(kStandbyRules, [&](const StandbyRule& each) { return each.when(facts); });
    return {rule.name, rule.order};
}

}  // namespace pgherd::care
