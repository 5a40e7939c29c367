#include "agent/main/watchdog_check.h"

#include <fmt/format.h>

#include "postgres/guard/watchdog.h"

namespace pgherd::app {

std::string watchdog_trouble(const WatchdogConfig& config, const guard::WatchdogStatus& status,
                             Duration remaining) {
    if (config.mode == WatchdogConfig::Mode::off) return {};
    const auto unusable = [&](std::string_view why) {
        const bool required = config.mode == WatchdogConfig::Mode::required;
        return fmt::format("The {}watchdog is not usable: {}.", required ? "required " : "", why);
    };
    if (config.device.substr(0, guard::kTextSize - 1) != status.device)
        return unusable("its settings have changed since the agent was started. Restart the agent");
    if (const Status found = guard::inspect_watchdog(config.device, remaining, status.open != 0); !found)
        return unusable(found.error().message);
    if (status.failure[0] == '\0') return {};
    return unusable(fmt::format("{}. Check the device and its driver", status.failure));
}

}  // namespace pgherd::app
