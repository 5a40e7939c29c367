#include "agent/brain/callbacks.h"

#include <gtest/gtest.h>

namespace pgherd::agent {
namespace {

using Due = std::optional<Callback>;

WallTime at(int second) {
    return WallTime(std::chrono::seconds(second));
}

ServerLook serving(Role role, int started) {
    return {.serves = true, .role = role, .leads = role != Role::replica, .started = at(started)};
}

TEST(Callbacks, TellOfTheFirstStartInEachRoleAndOfNothingBefore) {
    for (const Role role : {Role::primary, Role::replica, Role::standby_leader}) {
        Callbacks callbacks;
        EXPECT_EQ(callbacks.due({}), Due());
        EXPECT_EQ(callbacks.due({.down = true}), Due());
        EXPECT_EQ(callbacks.due(serving(role, 1)), Due({"on_start", role}));
        EXPECT_EQ(callbacks.due(serving(role, 1)), Due());
    }
}

TEST(Callbacks, TellARestartFromAStartAfterACrash) {
    Callbacks callbacks;
    callbacks.due(serving(Role::primary, 1));
    ServerLook restarted = serving(Role::primary, 2);
    restarted.was_restarted = true;
    EXPECT_EQ(callbacks.due(restarted), Due({"on_restart", Role::primary}));
    EXPECT_EQ(callbacks.due({.down = true, .role = Role::primary, .leads = true}), Due());
    EXPECT_EQ(callbacks.due(serving(Role::primary, 3)), Due({"on_start", Role::primary}));
}

TEST(Callbacks, TellAHandoverOnBothSides) {
    Callbacks old_leader, new_leader;
    old_leader.due(serving(Role::primary, 1));
    new_leader.due(serving(Role::replica, 1));
    const ServerLook stopped{.down = true, .leads = true, .was_stopped = true, .hands_over = true};
    EXPECT_EQ(old_leader.due(stopped), Due({"on_stop", Role::demoted}));
    EXPECT_EQ(old_leader.due({.down = true, .was_stopped = true}), Due());
    EXPECT_EQ(old_leader.due(serving(Role::replica, 2)), Due({"on_role_change", Role::replica}));
    EXPECT_EQ(new_leader.due(serving(Role::primary, 1)), Due({"on_role_change", Role::primary}));
}

TEST(Callbacks, TellAHandoverThatIsDoneBeforePostgresHasEnded) {
    Callbacks callbacks;
    callbacks.due(serving(Role::primary, 1));
    EXPECT_EQ(callbacks.due({.leads = true, .hands_over = true}), Due());
    EXPECT_EQ(callbacks.due({}), Due());
    EXPECT_EQ(callbacks.due({.down = true, .was_stopped = true}), Due({"on_stop", Role::demoted}));
}

TEST(Callbacks, ForgetAHandoverThatHasFailed) {
    Callbacks callbacks;
    callbacks.due(serving(Role::primary, 1));
    callbacks.due({.down = true, .leads = true, .was_stopped = true, .hands_over = true});
    callbacks.due(serving(Role::primary, 2));
    EXPECT_EQ(callbacks.due({.down = true, .leads = true, .was_stopped = true}),
              Due({"on_stop", Role::primary}));
}

TEST(Callbacks, TakeTheAddressFromALeaderThatCrashedAsSoonAsItHasLostTheLock) {
    Callbacks callbacks;
    callbacks.due(serving(Role::primary, 1));
    EXPECT_EQ(callbacks.due({.down = true, .leads = true}), Due());
    EXPECT_EQ(callbacks.due({.down = true}), Due({"on_role_change", Role::demoted}));
    EXPECT_EQ(callbacks.due({.down = true}), Due());
    EXPECT_EQ(callbacks.due(serving(Role::replica, 2)), Due({"on_role_change", Role::replica}));
}

TEST(Callbacks, TellTheEndInTheRoleThatEnds) {
    for (const Role role : {Role::primary, Role::replica}) {
        Callbacks callbacks;
        callbacks.due(serving(role, 1));
        EXPECT_EQ(callbacks.due({.down = true, .leads = true, .was_stopped = true}), Due({"on_stop", role}));
    }
}

TEST(Callbacks, TellOfANewCopyAsOfAStart) {
    Callbacks callbacks;
    callbacks.due(serving(Role::replica, 1));
    EXPECT_EQ(callbacks.due({.down = true, .role = Role::uninitialized, .was_stopped = true}),
              Due({"on_stop", Role::replica}));
    EXPECT_EQ(callbacks.due({.down = true, .role = Role::uninitialized}), Due());
    EXPECT_EQ(callbacks.due(serving(Role::replica, 2)), Due({"on_start", Role::replica}));
}

}  // namespace
}  // namespace pgherd::agent
