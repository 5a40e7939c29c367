#include "postgres/guard/watchdog.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lib/base/testing/temp_dir.h"

namespace pgherd::guard {
namespace {

// /dev/null stands in for the device, and a directory for sysfs.
class InspectWatchdog : public ::testing::Test {
  protected:
    void belongs_to(const std::string& subsystem) const {
        std::filesystem::create_directories(attributes_);
        std::filesystem::create_symlink("../../../class/" + subsystem, attributes_ + "/subsystem");
    }
    void set(const std::string& name, const std::string& value) const {
        std::ofstream(attributes_ + "/" + name) << value << "\n";
    }
    std::string finding(const std::string& device = "/dev/null", bool held = false) const {
        const Status found = inspect_watchdog(device, std::chrono::seconds(25), held, sysfs_.path());
        return found ? "" : found.error().message;
    }

    TempDir sysfs_;
    std::string attributes_ = sysfs_.file("dev/char/1:3");
};

TEST_F(InspectWatchdog, RejectsWhatIsMissingOrNoWatchdog) {
    belongs_to("mem");
    EXPECT_TRUE(finding(sysfs_.file("missing")).contains("softdog"));
    EXPECT_TRUE(finding(sysfs_.path()).contains("is not a watchdog"));
    EXPECT_TRUE(finding().contains("is not a watchdog"));
}

TEST_F(InspectWatchdog, NamesAUdevRuleForADeviceThatTheUserMayNotWriteTo) {
    // Root may write to any device, so a child gives up that right.
    const std::string device = sysfs_.file("device");
    ASSERT_EQ(::chmod(sysfs_.path().c_str(), 0711), 0);
    if (::mknod(device.c_str(), S_IFCHR | 0600, makedev(1, 3)) != 0) GTEST_SKIP() << "cannot create a device";
    EXPECT_EXIT(::_exit(::setuid(65534) == 0 && finding(device).contains("udev rule") ? 0 : 1),
                ::testing::ExitedWithCode(0), "");
}

TEST_F(InspectWatchdog, AcceptsADeviceOfWhichTheKernelShowsNothing) {
    EXPECT_EQ(finding(), "");
    belongs_to("watchdog");
    EXPECT_EQ(finding(), "");
}

TEST_F(InspectWatchdog, RejectsADeviceThatCannotBeStopped) {
    belongs_to("watchdog");
    set("nowayout", "1");
    EXPECT_TRUE(finding().contains("nowayout=0"));
}

TEST_F(InspectWatchdog, RejectsADeviceThatAnotherProgramHolds) {
    belongs_to("watchdog");
    set("state", "active");
    EXPECT_TRUE(finding().contains("in use"));
    EXPECT_EQ(finding("/dev/null", true), "");
}

TEST_F(InspectWatchdog, RejectsADeviceWithoutTheTimeoutOfTheLease) {
    belongs_to("watchdog");
    set("min_timeout", "26");
    set("max_timeout", "0");
    EXPECT_EQ(finding(), "");
    set("min_timeout", "27");
    EXPECT_TRUE(finding().contains("26 s"));
    set("min_timeout", "1");
    set("max_timeout", "16");
    EXPECT_TRUE(finding().contains("26 s"));
}

}  // namespace
}  // namespace pgherd::guard
