#include "agent/main/watchdog_check.h"

#include <fmt/format.h>

#include "postgres/guard/watchdog.h"

namespace pgherd::app {

WatchdogFinding check_watchdog(const WatchdogConfig& config, const guard::WatchdogStatus& status,
                               Duration remaining) {
    const bool required = config.mode == WatchdogConfig::Mode::required;
    if (config.mode == WatchdogConfig::Mode::off && !status.required) return {};
    const Status usable = guard::inspect_watchdog(status.device, remaining, status.open != 0);
    const bool cannot_lead = status.required && !usable;
    const auto unusable = [&](std::string_view why) -> WatchdogFinding {
        return {fmt::format("The {}watchdog is not usable: {}.", required ? "required " : "", why),
                cannot_lead};
    };
    if (required != bool(status.required) || config.device.substr(0, guard::kTextSize - 1) != status.device)
        return {"The watchdog's settings have changed since the agent was started. Restart the agent.",
                cannot_lead};
    if (!usable) return unusable(usable.error().message);
    if (status.failure[0] == '\0') return {};
    return unusable(fmt::format("{}. Check the device and its driver", status.failure));
}

}  // namespace pgherd::app
