// The roster's changes, tokens, and the verdict on the machines.
#include "platform/roster/roster.h"

#include <gtest/gtest.h>

#include "platform/roster/resilience.h"
#include "platform/roster/token.h"
#include "rosters.h"

namespace pgherd::machine {
namespace {

using namespace std::chrono_literals;

TEST(Roster, HasOneSeatUntilThereAreThreeMachines) {
    EXPECT_EQ(seats(roster_of("a")), "a");
    EXPECT_EQ(seats(roster_of("ab")), "a");
    EXPECT_EQ(seats(roster_of("abc")), "abc");
    EXPECT_EQ(seats(roster_of("abcde")), "abc");
    EXPECT_EQ(seats(roster_of("abcw")), "abw");
}

TEST(Roster, GivesAFreeSeatToAMachineThatIsUp) {
    Roster roster = roster_of("abcde");
    remove_machine(roster, "a", {"a", "d"});
    EXPECT_EQ(seats(roster), "bce");
    roster = roster_of("ab");
    remove_machine(roster, "a", {});
    EXPECT_EQ(seats(roster), "b");
}

TEST(Roster, AnUnfinishedJoinCountsForNothingAndCanBeRepeated) {
    Roster roster = roster_of("ab");
    ASSERT_TRUE(admit(roster, entry_of('c')));
    ASSERT_TRUE(admit(roster, entry_of('c')));
    EXPECT_EQ(roster.machines.size(), 3U);
    EXPECT_EQ(seats(roster), "a");
    EXPECT_EQ(with_membership({}, roster), (JsonObject{{"members", 2}}));
}

TEST(Roster, RefusesANameOrAnAddressThatIsTaken) {
    Roster roster;
    ASSERT_TRUE(admit(roster, {.id = "1", .name = "db-1", .address = "x"}));
    mark_joined(roster, "1", {});
    EXPECT_FALSE(admit(roster, {.name = "DB_1", .address = "y"}))
        << "it would have the same replication slot";
    EXPECT_FALSE(admit(roster, {.name = "db2", .address = "x"}));
    for (const char* name : {"", "-a", "a,b=c", "a b", "a/b"})
        EXPECT_FALSE(admit(roster, {.name = name, .address = "y"})) << name;
}

TEST(Roster, ListsAMemberAsRemovedUntilItsNameIsUsedAgain) {
    Roster roster = roster_of("abw");
    remove_machine(roster, "b", {});
    const JsonObject config = with_membership({}, roster);
    EXPECT_EQ(to_text(config), R"({"members":1,"removed_members":["b"]})");
    add_joined(roster, 'b');
    EXPECT_EQ(to_text(with_membership(config, roster)), R"({"members":2})");
}

TEST(Roster, ARecoveryOutranksAllThatTheLostMachinesWroteAndSeatsItsFounder) {
    const Roster before = roster_of("abcde");
    EXPECT_EQ(seats(recovered(before, "e", {"a", "b"}, {})), "cde");
    const Roster after = recovered(before, "e", {"a", "b", "d"}, {});
    EXPECT_EQ(seats(after), "e");
    EXPECT_NE(after.version.epoch, recovered(before, "c", {"a", "b", "d"}, {}).version.epoch);
    EXPECT_GT(after.version, (Version{before.version.epoch, 1'000'000}));
    EXPECT_EQ(parse_as<Roster>(write_json(after)).value(), after);
}

TEST(Token, IsReadBackAndNeverRepeatedInAnError) {
    const Token token{std::string(32, 's'), fingerprint_of("ca"), {"10.0.0.11", "fd00::12"}};
    const std::string text = write_token(token);
    EXPECT_EQ(write_token(parse_token(" " + text + "\r\n").value()), text);
    for (const std::string& bad : {std::string(), text.substr(1), text.substr(0, 66), text + "/path"})
        EXPECT_FALSE(parse_token(bad).error().message.contains("sss"));
}

TEST(Token, IsValidUntilItExpiresAndIsStoredAsAHash) {
    Roster roster;
    const WallTime now(1000h);
    add_token(roster, "sesame", 1h, now);
    EXPECT_TRUE(check_token(roster, "sesame", now + 59min));
    EXPECT_FALSE(check_token(roster, "sesame", now + 1h));
    EXPECT_FALSE(check_token(roster, "", now));
    EXPECT_FALSE(write_json(roster).contains("sesame"));
}

States states_of(const Roster& roster, std::string_view down = "") {
    States states;
    for (const Entry& entry : roster.machines)
        states.emplace(entry.name, down.contains(entry.name) ? Result<State>(fail("down"))
                                                             : State{.votes = entry.seated, .settled = true});
    return states;
}

std::string verdict(std::string_view machines, std::string_view down = "") {
    const Roster roster = roster_of(machines);
    const api::DutyReport report = assess(roster, states_of(roster, down), {});
    return std::string(report.fails()   ? "failed"
                       : report.warning ? "warning"
                                        : "ok") +
           (report.text.contains("cannot survive") ? ", fragile" : "");
}

TEST(Resilience, SaysWhenOneMoreLossWouldStopTheCluster) {
    EXPECT_EQ(verdict("a"), "warning, fragile");
    EXPECT_EQ(verdict("ab"), "warning, fragile");
    EXPECT_EQ(verdict("abw"), "ok");
    EXPECT_EQ(verdict("abw", "w"), "failed, fragile");
    EXPECT_TRUE(
        assess(roster_of("abc"), states_of(roster_of("abc"), "ab"), {}).hint.contains("machine recover"));
    EXPECT_EQ(verdict("abcd", "d"), "failed");
    EXPECT_EQ(verdict("abcd", "c"), "failed, fragile");
}

TEST(Resilience, WarnsOfAWitnessThatRunsAReplacedBinary) {
    const Roster roster = roster_of("abw");
    States states = states_of(roster);
    states["w"]->outdated = true;
    const api::DutyReport report = assess(roster, states, {});
    EXPECT_TRUE(report.warning);
    EXPECT_EQ(report.hint, "Run `systemctl restart pgherd` on w.");
}

TEST(Resilience, AMachineWithAWrongClockIsOutvoted) {
    States states = states_of(roster_of("abc"));
    EXPECT_FALSE(clock_is_confirmed(roster_of("abc"), states_of(roster_of("abc"), "ab"), {}));
    states["c"]->time = 3600;
    EXPECT_TRUE(clock_is_confirmed(roster_of("abc"), states, {}));
    EXPECT_FALSE(clock_is_confirmed(roster_of("abc"), states, WallTime(1h)));
    EXPECT_TRUE(assess(roster_of("abc"), states, WallTime(1h)).fails());
}

TEST(Resilience, RefusesARemovalThatCouldLoseCommitsOrTheMajority) {
    const Roster roster = roster_of("abc");
    ClusterView cluster;
    const auto may_remove = [&](const char* name, std::string_view down = "") {
        return check_removal(roster, states_of(roster, down), cluster, *roster.named(name)).has_value();
    };
    EXPECT_FALSE(may_remove("c", "c")) << "there is no leader";
    const MemberName leader("a");
    cluster.leader.emplace().name = leader;
    cluster.members[leader].state = MemberState::running;
    cluster.members[leader].role = Role::primary;
    EXPECT_TRUE(may_remove("c", "c"));
    EXPECT_TRUE(may_remove("b"));
    EXPECT_FALSE(may_remove("b", "c"));
    EXPECT_FALSE(may_remove("a"));
}

}  // namespace
}  // namespace pgherd::machine
