#include "steward/policy/binaries.h"

#include <gtest/gtest.h>

namespace pgherd::care {
namespace {

TEST(ReplacedBinaries, RestartOnlyAnIdleBackupServer) {
    const BinaryPlan plan = plan_for_binaries(
        {.services = {{"backup-server"}, {"etcd"}, {"pooler"}}, .supervisor_socket = "/run/s"});
    EXPECT_EQ(plan.restart, std::vector<std::string>{"backup-server"});
    EXPECT_TRUE(plan.hint.contains("`PEBBLE_SOCKET=/run/s pgherd supervisor restart etcd pooler`"));
    EXPECT_TRUE(plan_for_binaries({.services = {{"backup-server", true}}}).restart.empty());
}

TEST(ReplacedBinaries, OfOtherMembersAreLeftToTheirStewards) {
    const BinaryPlan plan =
        plan_for_binaries({.services = {{"b-backup-server"}, {"b-pooler"}}, .service_prefix = "a-"});
    EXPECT_TRUE(plan.restart.empty());
    EXPECT_EQ(plan.warning, "");
}

TEST(ReplacedBinaries, OfTheSupervisorNeedARestartOfTheUnit) {
    const BinaryPlan plan =
        plan_for_binaries({.services = {{"gateway"}}, .supervisor_outdated = true, .under_systemd = true});
    EXPECT_TRUE(plan.hint.contains("`systemctl restart pgherd`"));
}

}  // namespace
}  // namespace pgherd::care
