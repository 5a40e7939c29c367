// The roster's changes, tokens, and the verdict on the machines.
#include "platform/roster/roster.h"

#include <gtest/gtest.h>

#include "platform/roster/render.h"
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

TEST(Roster, RefusesAMoveToAnAddressThatStaysTakenAndRecordsASwapAsOne) {
    Roster roster = roster_of("abc");
    for (const Moves& bad :
         {Moves{{"x", "y"}}, Moves{{"a", "b"}}, Moves{{"a", "x"}, {"b", "x"}}, Moves{{"a", "fd00::1"}}})
        EXPECT_FALSE(check_moves(roster, bad)) << write_json(bad);
    const Moves moves{{"a", "b"}, {"b", "a"}, {"c", "x"}};
    EXPECT_TRUE(check_moves(roster, moves));
    record_move(roster, "a", moves);
    EXPECT_EQ(roster, with_moves(roster_of("abc"), {{"a", "b"}, {"b", "a"}}));
}

TEST(AgentFile, GetsTheNewAddressOnlyWhereTheMemberPublishesIt) {
    const auto file = [](const std::string& host) {
        return "# was 10.0.0.1:8008\r\nconnect_address: \"" + host + ":8008\"\r\nproxy_address: " + host +
               ":6432\nlisten: 110.0.0.1:5432\nhosts: [ 10.0.0.1:2379 ]\n";
    };
    EXPECT_EQ(with_address(file("10.0.0.1"), "10.0.0.1", "10.0.0.21"), file("10.0.0.21"));
    EXPECT_EQ(with_address(file("[fd00::1]"), "fd00::1", "fd00::21"), file("[fd00::21]"));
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

TEST(Resilience, FailsForABrokenLinkToAWorkingVoterAndForAnAlarm) {
    const Roster roster = roster_of("abc");
    States states = states_of(roster);
    states["b"]->broken_links["c"] = "timed out";
    EXPECT_TRUE(assess(roster, states, {}).fails());
    states["c"] = fail("down");
    EXPECT_FALSE(assess(roster, states, {}).text.contains("timed out"));
    states = states_of(roster);
    states["a"]->alarm = "NOSPACE";
    EXPECT_TRUE(assess(roster, states, {}).fails());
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
