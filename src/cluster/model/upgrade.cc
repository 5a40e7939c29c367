#include "cluster/model/upgrade.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

namespace pgherd {
namespace {

constexpr std::array<std::string_view, 9> kPhaseNames{"rehearse", "stop", "convert", "copy",  "switch",
                                                      "open",     "done", "checked", "failed"};

}  // namespace

std::string_view to_string(UpgradePhase phase) {
    return kPhaseNames.at(std::to_underlying(phase));
}

std::optional<UpgradePhase> parse_upgrade_phase(std::string_view text) {
    const auto* const found = std::ranges::find(kPhaseNames, text);
    if (found == kPhaseNames.end()) return std::nullopt;
    return static_cast<UpgradePhase>(found - kPhaseNames.begin());
}

std::string describe(const UpgradeRecord& upgrade) {
    const std::string name = fmt::format("The upgrade from PostgreSQL {} to {}", upgrade.from, upgrade.to);
    const std::string& leader = upgrade.leader.text();
    const auto step = [&](std::string_view what) {
        return fmt::format("{} is at step {} of 6: {}.", name, std::to_underlying(upgrade.phase) + 1, what);
    };
    const std::string remarks = upgrade.why.empty() ? "" : " " + upgrade.why;
    switch (upgrade.phase) {
        case UpgradePhase::rehearse: return step("each member rehearses it while the cluster stays online");
        case UpgradePhase::stop: return step(fmt::format("clients are paused, and {} shuts down", leader));
        // Whoever polls an upgrade sees this phase, because it lasts for seconds.
        case UpgradePhase::convert: return step(fmt::format("pg_upgrade runs on {}", leader)) + remarks;
        case UpgradePhase::copy: return step("the standbys fetch the new catalogs");
        case UpgradePhase::switch_over: return step(fmt::format("{} starts the new version", leader));
        case UpgradePhase::open: return step("the standbys start the new version");
        case UpgradePhase::done:
            return name + (remarks.empty() ? " is complete." : " is complete, with a warning." + remarks);
        case UpgradePhase::checked: return name + " has passed its rehearsal. Nothing was changed." + remarks;
        case UpgradePhase::failed:
            return fmt::format("{} was aborted, and the cluster stays on {}. {}", name, upgrade.from,
                               upgrade.why);
    }
    std::unreachable();
}

}  // namespace pgherd
