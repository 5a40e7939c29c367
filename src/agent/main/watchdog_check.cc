#include "agent/main/watchdog_check.h"

#include <fmt/format.h>

#include "postgres/guard/watchdog.h"

namespace pgherd::app {

std::string watchdog_trouble(const WatchdogConfig& config, const guard::WatchdogStatus& status,
                             Duration remaining) {
    const bool required = config.mode == WatchdogConfig::Mode::required;
    if (config.mode == WatchdogConfig::Mode::off && !status.required) return {};
    const auto unusable = [&](std::string_view why) {
        return fmt::format("The {}watchdog is not usable: {}.", required ? "required " : "", why);
    };
    if (required != bool(status.required) || config.device.substr(0, guard::kTextSize - 1) != status.device)
        return "The watchdog's settings have changed since the agent was started. Restart the agent.";
    if (const Status found = guard::inspect_watchdog(config.device, remaining, status.open != 0); !found)
        return unusable(found.error().message);
    if (status.failure[0] == '\0') return {};
    return unusable(fmt::format("{}. Check the device and its driver", status.failure));
}

}  // namespace pgherd::app
