// `restart --rolling` against a single member in memory. The order of the steps is the planner's matter.
#include "cli/ctl/rolling_restart.h"

#include <gtest/gtest.h>

#include "fakes.h"

namespace pgherd::ctl {
namespace {

class RollingRestartOfOne : public testing::Test {
  protected:
    RollingRestartOfOne() {
        remote.put("leader", "a");
        remote.put_member("a", R"("state":"running","role":"primary")");
        remote.answer = [this](const Member&, const api::Request& request) {
            if (request.path == "restart") ++restarts;
            if (request.path != "patroni") return api::Reply{.body = "{}"};
            api::MemberStatus status{.state = MemberState::running, .role = Role::primary};
            status.settings_due = remote.sleeps < settles_after_sleeps;
            status.pending_restart = restarts == 0 || !restart_helps;
            if (status.pending_restart) status.pending_restart_reason["max_connections"] = {"100", "50"};
            if (awaits_source) {
                status.role = Role::standby_leader;
                status.awaited_limits = {"max_connections"};
            }
            return api::Reply{.body = write_json(status)};
        };
    }

    Status run() {
        Context context{remote, terminal, "demo"};
        terminal.yes = true;
        return restart_in_turn(context, rolling::RestartFor::anything, false);
    }

    FakeRemote remote;
    FakeTerminal terminal;
    int settles_after_sleeps = 0;
    bool restart_helps = true;
    bool awaits_source = false;
    int restarts = 0;
};

TEST_F(RollingRestartOfOne, WaitsForAChangeThatWasMadeAMomentAgo) {
    settles_after_sleeps = 1;
    EXPECT_TRUE(run());
    EXPECT_EQ(restarts, 1);
}

TEST_F(RollingRestartOfOne, StopsWithinSecondsWhenARestartHasNoEffect) {
    restart_helps = false;
    const Status done = run();
    ASSERT_FALSE(done);
    EXPECT_TRUE(done.error().message.contains("lower value than its primary")) << done.error().message;
    EXPECT_EQ(restarts, 1);
    EXPECT_LT(remote.sleeps, 20);
}

TEST_F(RollingRestartOfOne, FailsWithoutARestartWhileItsSourceHasAHigherLimit) {
    awaits_source = true;
    const Status done = run();
    ASSERT_FALSE(done);
    EXPECT_TRUE(done.error().message.contains("until the source")) << done.error().message;
    EXPECT_EQ(restarts, 0);
}

TEST_F(RollingRestartOfOne, WithAStandbyPromisesNoSuccessorInADryRun) {
    remote.put_member("b", R"("state":"running","role":"replica","replication_state":"streaming")");
    remote.answer = [](const Member& member, const api::Request&) {
        const bool leads = member.name == MemberName("a");
        api::MemberStatus status{.state = MemberState::running,
                                 .role = leads ? Role::primary : Role::replica};
        status.replication_state = leads ? "" : "streaming";
        status.xlog = leads ? api::WalStatus{.location = 1} : api::WalStatus{.replayed_location = 1};
        status.pending_restart = true;
        status.pending_restart_reason["shared_buffers"] = {"1GB", "2GB"};
        return api::Reply{.body = write_json(status)};
    };
    Context context{remote, terminal, "demo"};
    const Status shown = restart_in_turn(context, rolling::RestartFor::anything, true);
    ASSERT_TRUE(shown) << shown.error().message;
    EXPECT_TRUE(terminal.printed.contains("(the successor may change)")) << terminal.printed;
}

}  // namespace
}  // namespace pgherd::ctl
