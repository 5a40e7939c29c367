// The cases of testdata/plans.txt: how the members are, and the steps that follow.
#include "cluster/rolling/planner.h"

#include <span>

#include <gtest/gtest.h>

#include "cluster/model/server_version.h"
#include "cluster/patroni/tags.h"
#include "lib/base/testing/case_file.h"
#include "lib/base/text.h"

namespace pgherd::rolling {
namespace {

// What the store lists and the members answer, and the needs that only a platform knows.
struct Described {
    api::ClusterStatus cluster;
    DynamicConfig config;
    Statuses statuses;
    std::vector<std::function<void(Facts&)>> later;

    void add_pending(api::MemberStatus& status, const std::string& word) const {
        const auto parts = split(word, '=');
        const auto values = split(parts.at(1), '>');
        status.pending_restart_reason[parts[0]] = {values.at(0), values.at(1)};
        if (parts[0] == kServerVersion) status.server_version = parse_server_version(values[0]).value_or(0);
    }

    bool add_platform_word(const std::string& name, const std::string& word) {
        const std::map<std::string, std::function<void(Member&)>> words{
            {"old-pod", [](Member& member) { member.need = Need::replacement; }},
            {"surplus", [](Member& member) { member.need = Need::removal; }},
            {"leaving", [](Member& member) { member.leaving = true; }}};
        if (!words.contains(word)) return false;
        later.emplace_back([name, change = words.at(word)](Facts& facts) { change(facts.member(name)); });
        return true;
    }

    void add_member(const std::vector<std::string>& words) {
        const std::string& name = words.at(0);
        api::ClusterMember listed{.name = name, .state = "streaming", .positions = {.furthest = {.lag = 0}}};
        api::MemberStatus status{.state = MemberState::running,
                                 .role = Role::replica,
                                 .server_version = 170009,
                                 .replication_state = "streaming"};
        JsonObject tags;
        for (const std::string& word : std::span(words).subspan(1)) {
            if (word == "primary" || word == "standby_leader") {
                listed.role = word == "primary" ? api::ListedRole::leader : api::ListedRole::standby_leader;
                status.role = parse_role(word).value_or(Role::replica);
            } else if (word == "synchronous") {
                listed.role = api::ListedRole::quorum_standby;
            } else if (word == "no-stream") {
                status.replication_state.clear();
            } else if (word == "lags") {
                listed.positions.furthest.lag = 1 << 24;
            } else if (word == "replay-lags") {
                listed.positions.replayed.lag = 1 << 24;
            } else if (word == "down") {
                status.state = MemberState::stopped;
            } else if (word.starts_with('!')) {
                status.parameters_not_in_force[word.substr(1)] = "it does not start with that value";
            } else if (word.starts_with('~')) {
                status.awaited_limits.push_back(word.substr(1));
            } else if (word == "unsettled") {
                status.settings_due = true;
            } else if (word.starts_with('+')) {
                const auto parts = split(word.substr(1), '=');
                tags[parts[0]] = parts.size() > 1 ? Json(parts[1]) : Json(true);
            } else if (const auto version = parse_server_version(word)) {
                status.server_version = *version;
            } else if (word.contains('=')) {
                add_pending(status, word);
            } else if (!add_platform_word(name, word) && word != "silent") {
                ADD_FAILURE() << "unknown word: " << word;
            }
        }
        listed.tags = parse_tags(tags);
        cluster.members.push_back(std::move(listed));
        if (!std::ranges::count(words, "silent")) statuses[name] = std::move(status);
    }

    void add_line(const std::string& line) {
        const std::vector<std::string> words = split(line, ' ');
        if (line == "paused")
            cluster.pause = true;
        else if (line == "quorum" || line == "synchronous")
            config.synchronous_mode = line == "quorum" ? SynchronousMode::quorum : SynchronousMode::on;
        else if (words[0] == "expected")
            later.emplace_back([count = std::stoul(words.at(1))](Facts& facts) { facts.expected = count; });
        else if (words[0] == "running")
            later.emplace_back([kind = from_json_as<api::Order>(JsonObject{{"do", words.at(1)}}).kind](
                                   Facts& facts) { facts.running.push_back(kind); });
        else
            add_member(words);
    }
};

Facts facts_in(const std::string& text) {
    Described described;
    for (const std::string& line : split(trim(text), '\n')) described.add_line(line);
    Facts facts = facts_of(described.cluster, described.config, described.statuses);
    want_restarts(facts);
    for (const auto& change : described.later) change(facts);
    return facts;
}

TEST(Planner, HasTheStepsThatTheCasesSay) {
    testing::check_cases(PGHERD_TESTDATA "/plans.txt", [](const testing::Case& test) {
        std::string text;
        for (const Step& step : whole_plan(facts_in(test.given.at(0))))
            text += (step.acts() ? "" : "wait: ") + step.text + "\n";
        return text.empty() ? "nothing" : text;
    });
}

TEST(Planner, DoesNotRepeatARestartInVainUntilThePrimaryHasRestarted) {
    Facts facts = facts_in("a primary shared_buffers=1>2\nb shared_buffers=1>2");
    facts.attempts.insert(next_step(facts).attempt);
    EXPECT_EQ(next_step(facts).action, Step::Action::stuck);
    facts.member("a").started = "later";
    EXPECT_EQ(next_step(facts).action, Step::Action::restart);
}

TEST(Planner, RestartsAStandbyForALowerLimitOnlyAfterItHasReplayedIt) {
    const auto next = [](const std::string& standbys) {
        return next_step(facts_in("a primary\n" + standbys));
    };
    const std::string behind = "c max_connections=100>50 ~max_connections";
    EXPECT_EQ(next(behind).action, Step::Action::wait);
    EXPECT_EQ(next(behind).text, "c has not replayed the primary's lower max_connections yet");
    EXPECT_EQ(next("b max_connections=100>50\n" + behind).text, "restart b to apply max_connections");
    EXPECT_EQ(next(behind + " max_wal_senders=10>5").action, Step::Action::restart);
}

TEST(Planner, DoesNotHandOverToAStandbyThatAwaitsALowerLimit) {
    const Step step =
        next_step(facts_in("a primary shared_buffers=1>2\nb max_connections=100>50 ~max_connections"));
    EXPECT_EQ(step.action, Step::Action::wait) << step.text;

    Facts replacing = facts_in("a primary old-pod\nb max_connections=100>50 ~max_connections");
    replacing.member("b").need = Need::nothing;
    EXPECT_EQ(next_step(replacing).action, Step::Action::wait);
}

TEST(Planner, HandsOverIfTheLeaderHasNotLoweredTheLimitEither) {
    const Step step = next_step(
        facts_in("a primary old-pod max_connections=100>50\nb max_connections=100>50 ~max_connections"));
    EXPECT_EQ(step.action, Step::Action::switchover) << step.text;
}

TEST(Planner, NamesTheLimitThatAStandbyClusterAwaitsFromItsSource) {
    const Step step = next_step(facts_in("a standby_leader max_connections=100>50 ~max_connections"));
    EXPECT_EQ(step.action, Step::Action::none);
    EXPECT_TRUE(step.text.starts_with("max_connections cannot be lowered")) << step.text;
}

TEST(Planner, LeavesParametersAloneInAMinorUpgrade) {
    Facts facts = facts_in("a primary\nb shared_buffers=1>2");
    facts.member("b").need = Need::nothing;
    want_restarts(facts, RestartFor::minor_version);
    EXPECT_EQ(next_step(facts).action, Step::Action::none);
}

TEST(Readiness, TakesTheSmallerOfTheListedAndTheAnsweredLag) {
    Described described;
    for (const char* line : {"a primary", "b lags"}) described.add_line(line);
    const auto is_ready = [&] {
        return facts_of(described.cluster, {}, described.statuses).member("b").ready;
    };
    EXPECT_FALSE(is_ready());
    described.statuses["a"].xlog = {.location = 1 << 30};
    described.statuses["b"].xlog = {.received_location = (1 << 30) - 1};
    EXPECT_TRUE(is_ready());
}

TEST(Readiness, NeedsAKnownLagOfAStandbyAndARunningServerOfALeader) {
    const auto is_ready = [](api::ClusterMember member) {
        return facts_of({{std::move(member)}}, {}).members[0].ready;
    };
    EXPECT_FALSE(is_ready({.state = "streaming"}));
    EXPECT_FALSE(is_ready({.state = "in archive recovery", .positions = {.furthest = {.lag = 0}}}));
    for (const char* state : {"running", "streaming", "in archive recovery"})
        EXPECT_TRUE(is_ready({.role = api::ListedRole::standby_leader, .state = state})) << state;
    for (const char* state : {"starting", "stopped", "restarting", ""})
        EXPECT_FALSE(is_ready({.role = api::ListedRole::leader, .state = state})) << state;
}

TEST(ServerVersion, IsReadAsPostgresPrintsIt) {
    EXPECT_EQ(parse_server_version("15.20 (Debian 15.20-0+deb12u1)"), 150020);
    EXPECT_EQ(parse_server_version("18rc1"), 180000);
    for (const char* text : {"", "Debian", "15.", "-1.2", "99999999999.1"})
        EXPECT_EQ(parse_server_version(text), std::nullopt) << text;
    EXPECT_EQ(server_version_text(170009), "17.9");
}

}  // namespace
}  // namespace pgherd::rolling
