#include "postgres/guard/watchdog.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <optional>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::guard {

namespace {

// One second on top, in which the guard itself kills the primary and closes the device.
int watchdog_seconds(Duration remaining) {
    const auto wanted = std::chrono::ceil<std::chrono::seconds>(remaining).count() + 1;
    return static_cast<int>(std::clamp<std::int64_t>(wanted, 2, 3600));
}

// The directory with the attributes of a watchdog; nothing if the device is of another kind. Kernels without
// CONFIG_WATCHDOG_SYSFS have no attributes, and older ones lack some.
std::optional<std::string> watchdog_attributes(dev_t device, const std::string& sysfs) {
    // /dev/watchdog has a fixed number, and is an alias of the first watchdog.
    if (device == makedev(10, 130)) return sysfs + "/class/watchdog/watchdog0";
    const std::string directory = fmt::format("{}/dev/char/{}:{}", sysfs, major(device), minor(device));
    std::error_code without_sysfs;
    const auto subsystem = std::filesystem::read_symlink(directory + "/subsystem", without_sysfs);
    if (without_sysfs || subsystem.filename() == "watchdog") return directory;
    return std::nullopt;
}

}  // namespace

Status Watchdog::arm(Duration remaining) {
    if (mode_ == WatchdogMode::off) return {};
    Status armed = try_arm(remaining);
    if (!armed) disarm();
    failure_ = armed ? "" : armed.error().message;
    return mode_ == WatchdogMode::required ? armed : Status{};
}

Status Watchdog::try_arm(Duration remaining) {
    if (fd_ < 0) fd_ = ::open(device_.c_str(), O_WRONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd_ < 0) return fail(fmt::format("cannot open watchdog {}: {}", device_, std::strerror(errno)));
    const int asked = watchdog_seconds(remaining);
    int seconds = asked;
    if (::ioctl(fd_, WDIOC_SETTIMEOUT, &seconds) != 0)
        return fail(fmt::format("cannot set the timeout of watchdog {}: {}", device_, std::strerror(errno)));
    if (seconds > asked + 1)
        return fail(fmt::format("cannot use watchdog {}: its minimum timeout is {} s, but {} s is required",
                                device_, seconds, asked));
    if (::ioctl(fd_, WDIOC_KEEPALIVE, 0) != 0)
        return fail(fmt::format("cannot feed watchdog {}: {}", device_, std::strerror(errno)));
    return {};
}

void Watchdog::disarm() {
    failure_.clear();
    if (fd_ < 0) return;
    [[maybe_unused]] const ssize_t written = ::write(fd_, "V", 1);
    ::close(fd_);
    fd_ = -1;
}

WatchdogStatus Watchdog::status() const {
    WatchdogStatus status{.required = mode_ == WatchdogMode::required, .open = fd_ >= 0};
    if (mode_ != WatchdogMode::off) device_.copy(status.device, kTextSize - 1);
    failure_.copy(status.failure, kTextSize - 1);
    return status;
}

Status inspect_watchdog(const std::string& device, Duration remaining, bool held, const std::string& sysfs) {
    struct stat file{};
    if (::stat(device.c_str(), &file) != 0)
        return fail(
            fmt::format("cannot find {}: {}. Load a watchdog driver such as softdog, or correct "
                        "watchdog.device",
                        device, std::strerror(errno)));
    const auto attributes = S_ISCHR(file.st_mode) ? watchdog_attributes(file.st_rdev, sysfs) : std::nullopt;
    if (!attributes) return fail(device + " is not a watchdog device. Correct watchdog.device");
    if (::faccessat(AT_FDCWD, device.c_str(), W_OK, AT_EACCESS) != 0)
        return fail(fmt::format(
            "cannot write to {}: {}. Give the device to the agent's user, for example with the udev rule "
            R"(KERNEL=="watchdog*", OWNER="postgres", and make sure that the agent's service may use it)",
            device, std::strerror(errno)));
    const auto attribute = [&](const char* name) {
        return std::string(trim(read_file(*attributes + "/" + name).value_or("")));
    };
    if (attribute("nowayout") == "1")
        return fail(device +
                    " cannot be stopped, so it resets the machine after each switchover. Load its driver "
                    "with nowayout=0");
    if (!held && attribute("state") == "active")
        return fail(device +
                    " is in use by another program. Check RuntimeWatchdogSec of systemd, or choose another "
                    "device");
    const int seconds = watchdog_seconds(remaining);
    const std::int64_t longest = parse_int(attribute("max_timeout")).value_or(0);  // 0: no limit
    if (seconds < parse_int(attribute("min_timeout")).value_or(0) || (longest > 0 && seconds > longest))
        return fail(
            fmt::format("{} does not support the timeout of {} s that ttl requires. Change ttl, or "
                        "choose another device",
                        device, seconds));
    return {};
}

}  // namespace pgherd::guard
