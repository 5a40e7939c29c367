// The cases of testdata/*.txt: an observation, and what is decided.
#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <set>

#include <gtest/gtest.h>

#include "lib/base/testing/case_file.h"
#include "lib/base/text.h"
#include "show.h"

namespace pgherd::ha {
namespace {

using namespace testing;

using pgherd::testing::Case;
using pgherd::testing::check_cases;
using pgherd::testing::read_cases;

std::vector<std::string> case_files() {
    std::vector<std::string> paths;
    for (const auto& entry : std::filesystem::directory_iterator(PGHERD_TESTDATA))
        paths.push_back(entry.path());
    std::ranges::sort(paths);
    return paths;
}

std::vector<Case> all_cases() {
    std::vector<Case> all;
    for (const std::string& table : case_files())
        std::ranges::move(read_cases(table), std::back_inserter(all));
    return all;
}

// A description may follow after a colon.
std::string rule_of(const Case& test) {
    return test.title.substr(0, test.title.find(':'));
}

Decision run(const Case& test, World& world) {
    for (const std::string& line : split(trim(test.given.at(0)), '\n'))
        if (!line.empty()) apply(world, line);
    return decide(world.observation(), world.memory);
}

TEST(DecisionTables, DecideAsTheirCasesSay) {
    for (const std::string& table : case_files())
        check_cases(table, [](const Case& test) {
            World world;
            const Decision decision = run(test, world);
            return show(decision, world.memory);
        });
}

// `pgherd ctl why`, the page and the log show it to people.
TEST(DecisionTables, TellPeopleWholeSentences) {
    for (const Case& test : all_cases()) {
        World world;
        const std::string text = run(test, world).text;
        // The name of a member may be the first word.
        const bool begins = std::isupper(static_cast<unsigned char>(text[0])) || text.starts_with("pg_") ||
                            text.starts_with("b ");
        EXPECT_TRUE(begins && text.ends_with('.')) << test.title << ": " << text;
    }
}

TEST(DecisionTables, SayWhyNoCandidateCanTakeOver) {
    for (const Case& test : all_cases()) {
        if (rule_of(test) != "no-candidate") continue;
        World world;
        const std::string text = run(test, world).text;
        EXPECT_TRUE(text.contains("b cannot take over because ")) << test.title << ": " << text;
        EXPECT_EQ(text.contains("disk"), test.title.contains("disk")) << test.title << ": " << text;
    }
}

TEST(DecisionTables, RememberWhichStartsHadNoLeader) {
    const std::map<std::string, bool> expected = {
        {"start-without-a-leader", true},     {"start-to-be-asked", true},
        {"store-silent-former-leader", true}, {"store-silent-crashed-standby", true},
        {"start-as-a-standby", false},        {"keep-commits-that-the-leader-lacks", false}};
    for (const Case& test : all_cases()) {
        const auto rule = expected.find(rule_of(test));
        if (rule == expected.end()) continue;
        World world;
        EXPECT_EQ(run(test, world).memory.operation_lacked_leader, rule->second) << test.title;
    }
}

TEST(DecisionTables, RestartTheWaitForABetterCandidateIfAnElectionWasImpossible) {
    const auto restarts_after = [](const std::string& memory, const std::string& obstacle) {
        World before;
        testing::apply(before, "pg standby");
        testing::apply(before, memory);
        testing::apply(before, obstacle);
        World after;
        testing::apply(after, "pg standby");
        const Observation seen = after.observation();
        return decide(seen, decide(before.observation(), before.memory).memory).memory.unlocked_since ==
               seen.now;
    };
    EXPECT_TRUE(restarts_after("memory unlocked=50", "config pause"));
    EXPECT_TRUE(restarts_after("memory unlocked=50", "doubt"));
    EXPECT_TRUE(restarts_after("memory unlocked=99", "store silent"));
    EXPECT_FALSE(restarts_after("memory unlocked=50", "store silent"));
}

TEST(DecisionTables, LetAFlappingStoreRestartTheWaitOncePerElection) {
    Memory memory;
    // Returns the start of the wait after a round at this second.
    const auto round = [&](int second, const std::string& line) {
        World world;
        testing::apply(world, "pg standby");
        if (!line.empty()) testing::apply(world, line);
        Observation seen = world.observation();
        seen.now = testing::at(second);
        memory = decide(seen, memory).memory;
        return memory.unlocked_since;
    };
    const std::map<int, std::string> vacancies = {
        {100, "store leader=b"}, {200, "store leader=b"}, {300, "config pause"}, {400, "doubt"}};
    for (const auto& [vacancy, before] : vacancies) {
        round(vacancy - 1, before);
        round(vacancy, "");
        for (int second = vacancy + 1; second < vacancy + 10; second += 2) {
            round(second, "store silent");
            EXPECT_EQ(round(second + 1, ""), testing::at(vacancy + 2)) << second;
        }
    }
}

TEST(DecisionTables, AcceptALossInAPauseOnlyIfTheMemberHasRunAloneSinceItsStart) {
    const auto is_refused_after = [](std::vector<std::string> rounds) {
        rounds.emplace_back("member b gone;pg primary;wal adopted=replaced");
        Decision decision;
        for (const std::string& round : rounds) {
            World world;
            for (const std::string& line : split("config pause;member c gone;" + round, ';'))
                testing::apply(world, line);
            decision = decide(world.observation(), decision.memory);
        }
        return decision.rule == "adopted-primary-lacks-commits";
    };
    EXPECT_FALSE(is_refused_after({"pg down=in_production", "member b gone;pg starting"}));
    EXPECT_TRUE(is_refused_after({"pg down=in_production", "pg starting"}));
    EXPECT_TRUE(is_refused_after({"pg down=in_production", "pg primary;wal adopted=replaced"}));
    EXPECT_TRUE(is_refused_after({"pg down=in_production", "member b starting;pg starting"}));
    EXPECT_TRUE(is_refused_after({}));
}

TEST(DecisionTables, HaveACaseForEveryRuleAndARuleForEveryCase) {
    std::set<std::string> covered;
    for (const Case& test : all_cases()) {
        World world;
        const Decision decision = run(test, world);
        const std::string rule = rule_of(test);
        EXPECT_TRUE(decision.rule == rule || std::ranges::count(decision.duties, rule) > 0)
            << "case " << test.title << " is decided by " << decision.rule;
        covered.insert(rule);
    }
    std::set<std::string> all;
    for (const RuleInfo& rule : rules()) {
        EXPECT_TRUE(all.insert(std::string(rule.name)).second) << "two rules are named " << rule.name;
        EXPECT_TRUE(covered.contains(std::string(rule.name))) << "no case is named " << rule.name;
    }
}

TEST(DecisionTables, ASafetyRuleSwitchedOffDecidesDifferently) {
    std::set<std::string_view> different;
    for (const Case& test : all_cases()) {
        World world;
        const Decision with = run(test, world);
        const Decision without = decide_without(with.rule, world.observation(), world.memory);
        if (show(with.actions) != show(without.actions)) different.insert(with.rule);
        EXPECT_NE(without.rule, with.rule);
    }
    for (const RuleInfo& rule : rules())
        if (rule.safety)
            EXPECT_TRUE(different.contains(rule.name)) << rule.name << " switched off changes nothing";
}

}  // namespace
}  // namespace pgherd::ha
