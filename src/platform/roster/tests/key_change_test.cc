// The steps of a change of the keys, with machines that learn of them late and in any order.
#include "platform/roster/key_change.h"

#include <map>
#include <random>

#include <gtest/gtest.h>

#include "platform/roster/resilience.h"
#include "rosters.h"

namespace pgherd::machine {
namespace {

ClusterKeys keys_named(const std::string& name) {
    return {.roster_key = "key " + name, .ca = "CA " + name};
}

void finish_step_everywhere(Roster& roster) {
    const KeyChange seen = roster.keys;
    for (const Entry& entry : roster.machines) finish_key_step(roster, seen, entry.id);
}

Roster changing_keys(std::string_view letters, KeyStep step) {
    Roster roster = roster_of(letters);
    request_key_change(roster);
    begin_key_change(roster.keys, fingerprint_of(keys_named("new")));
    while (roster.keys.step != step) finish_step_everywhere(roster);
    return roster;
}

bool accepts(const Identity& identity, const ClusterKeys& keys) {
    return identity.cluster == keys || identity.spare == keys;
}

TEST(KeyChange, EveryMachineAcceptsEveryOtherAndReadsTheRosterThroughout) {
    for (unsigned seed = 0; seed < 200; ++seed) {
        std::mt19937 random(seed);
        Roster roster = changing_keys("abcd", KeyStep::trust);
        std::map<std::string, Identity> machines;
        std::map<std::string, KeyChange> seen;
        for (const Entry& entry : roster.machines) machines[entry.id].cluster = keys_named("old");
        while (roster.keys.step != KeyStep::none) {
            const std::string id = roster.machines[random() % roster.machines.size()].id;
            if (random() % 3 == 0) seen[id] = roster.keys;
            if (seen[id].step == KeyStep::trust) machines[id].spare = keys_named("new");
            follow_key_change(machines[id], seen[id]);
            if (random() % 2 == 0) finish_key_step(roster, seen[id], id);
            for (const auto& [name, one] : machines) {
                ASSERT_TRUE(sealing_key(one, roster)) << "seed " << seed;
                for (const auto& [other, peer] : machines)
                    ASSERT_TRUE(accepts(one, peer.cluster)) << "seed " << seed;
            }
        }
        for (const auto& [name, one] : machines) {
            EXPECT_FALSE(accepts(one, keys_named("old")));
            EXPECT_EQ(sealing_key(one, roster), keys_named("new").roster_key);
        }
    }
}

TEST(KeyChange, ARemovalRestartsItUntilTheNewKeysAreInUseAndQueuesAnotherAfterwards) {
    Roster roster = changing_keys("abc", KeyStep::trust);
    remove_machine(roster, "c", {});
    EXPECT_EQ(roster.keys.step, KeyStep::due);
    for (const KeyStep step : {KeyStep::use, KeyStep::revoke, KeyStep::passwords}) {
        roster = changing_keys("abc", step);
        remove_machine(roster, "c", {});
        EXPECT_EQ(roster.keys.step, step);
        while (roster.keys.step >= step) finish_step_everywhere(roster);
        EXPECT_EQ(roster.keys.step, KeyStep::due);
        EXPECT_EQ(roster.keys.holders.size(), 1U);
    }
}

TEST(KeyChange, OnlyOneVoterRestartsEtcdAtATime) {
    Roster roster = changing_keys("abcw", KeyStep::trust);
    std::string turns;
    for (int round = 0; round < 3; ++round) {
        for (const Entry& entry : roster.machines)
            if (has_turn_to_restart(roster, entry.id)) turns += entry.id;
        finish_key_step(roster, KeyChange(roster.keys), turns.substr(turns.size() - 1));
    }
    EXPECT_EQ(turns, "abw");
}

TEST(KeyChange, RevokesTokensAndAdmitsNoMachineWhileTheKeysDiffer) {
    Roster roster = roster_of("ab");
    roster.tokens["hash"] = 1;
    request_key_change(roster);
    EXPECT_TRUE(roster.tokens.empty());
    EXPECT_TRUE(admit(roster, entry_of('c')));
    roster = changing_keys("ab", KeyStep::revoke);
    roster.tokens["hash"] = 1;
    finish_step_everywhere(roster);
    EXPECT_TRUE(roster.tokens.empty());
    for (const KeyStep step : {KeyStep::trust, KeyStep::use, KeyStep::revoke, KeyStep::passwords}) {
        roster = changing_keys("ab", step);
        EXPECT_EQ(parse_as<Roster>(write_json(roster)).value(), roster);
        EXPECT_EQ(admit(roster, entry_of('c')).has_value(), step == KeyStep::passwords);
    }
}

TEST(KeyChange, ProvesARemovalOnlyToAMachineThatIsGoneOrWasLeftBehind) {
    ClusterKeys keys = keys_named("new");
    keys.former["old"] = "old key";
    const auto is_proved = [&](const Inquiry& inquiry) {
        return standing_of(inquiry, roster_of("ab"), keys).removal == proof_of_removal(inquiry, "old key");
    };
    EXPECT_TRUE(is_proved({"c", "c", "old"}));
    EXPECT_TRUE(is_proved({"b", "elsewhere", "old"}));
    EXPECT_FALSE(is_proved({"b", "b", "old"}));
    EXPECT_NE(proof_of_removal({"b", "elsewhere"}, "old key"), proof_of_removal({"b", "b"}, "old key"));
}

TEST(KeyChange, WaitsForAMachineThatIsDownOrRunsAnOlderRelease) {
    const Roster roster = roster_of("abc");
    EXPECT_EQ(key_change_obstacle(roster, states_of(roster)), "");
    EXPECT_EQ(key_change_obstacle(roster, states_of(roster, "b")), "b is unreachable");
    States states = states_of(roster);
    states["c"]->replaces_keys = false;
    EXPECT_EQ(key_change_obstacle(roster, states), "c runs an older release of pgherd");
    states["b"]->unmanaged_password = "rewind-password";
    EXPECT_TRUE(key_change_obstacle(roster, states).ends_with("/etc/pgherd/secrets/rewind-password"));
}

TEST(KeyChange, TheStatusWarnsUntilARemovedMachineHasNoValidKeyLeft) {
    Roster roster = roster_of("abcd");
    const auto warning = [&] {
        const api::DutyReport report = assess(roster, states_of(roster), {});
        return report.warning ? report.text : "";
    };
    remove_machine(roster, "d", {});
    EXPECT_EQ(warning(), "removed machines still have valid keys: d");
    request_key_change(roster);
    begin_key_change(roster.keys, "new");
    EXPECT_EQ(warning(), "the keys are being replaced: waiting for a, b, c");
    while (roster.keys.step != KeyStep::none) finish_step_everywhere(roster);
    roster.ca.successor_key = "key";
    EXPECT_EQ(warning(), "the previous CA is still in use");
    roster.ca.successor_key.clear();
    EXPECT_EQ(warning(), "");
}

}  // namespace
}  // namespace pgherd::machine
