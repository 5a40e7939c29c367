// The cases of testdata/minor_upgrade.txt: how the members are, and the steps that follow.
#include "steward/policy/minor_upgrade.h"

#include <gtest/gtest.h>

#include "cluster/model/server_version.h"
#include "lib/base/testing/case_file.h"
#include "lib/base/text.h"

namespace pgherd::care {
namespace {

MinorMember minor_member(const std::vector<std::string>& words, const DynamicConfig& config) {
    JsonObject status{{"state", "running"},
                      {"role", "replica"},
                      {"replication_state", "streaming"},
                      {"server_version", parse_server_version(words.at(1)).value_or(0)}};
    JsonObject tags;
    bool tried = false;
    for (std::size_t at = 2; at < words.size(); ++at) {
        const std::string& word = words[at];
        if (is_digit(word.front()))
            status["pending_restart_reason"].emplace_object()[kServerVersion].emplace_object()["new_value"] =
                word;
        else if (word == "primary" || word == "standby_leader")
            status["role"] = word;
        else if (word == "synchronous")
            status["quorum_standby"] = true;
        else if (word == "no-stream")
            status.erase("replication_state");
        else if (word == "silent")
            status.clear();
        else if (word == "tried")
            tried = true;
        else if (word.starts_with('+'))
            tags[word.substr(1)] = true;
        else
            ADD_FAILURE() << "unknown word: " << word;
    }
    status["tags"] = std::move(tags);
    MinorMember member = read_minor_member(words.at(0), status, config);
    member.tried = tried;
    return member;
}

TEST(MinorUpgrade, HasTheStepsThatTheCasesSay) {
    testing::check_cases(PGHERD_TESTDATA "/minor_upgrade.txt", [](const testing::Case& test) {
        MinorFacts facts;
        DynamicConfig config;
        for (const std::string& line : split(trim(test.given.at(0)), '\n')) {
            if (line == "paused")
                facts.paused = true;
            else if (line == "quorum")
                config.synchronous_mode = SynchronousMode::quorum;
            else
                facts.members.push_back(minor_member(split(line, ' '), config));
        }
        std::string text;
        for (const MinorStep& step : plan_minor_upgrade(facts))
            text += (step.action == MinorStep::Action::wait ? "wait: " : "") + step.text + "\n";
        return text.empty() ? "nothing" : text;
    });
}

TEST(ServerVersion, IsReadAsPostgresPrintsIt) {
    EXPECT_EQ(parse_server_version("15.20 (Debian 15.20-0+deb12u1)"), 150020);
    EXPECT_EQ(parse_server_version("18rc1"), 180000);
    for (const char* text : {"", "Debian", "15.", "-1.2", "99999999999.1"})
        EXPECT_EQ(parse_server_version(text), std::nullopt) << text;
    EXPECT_EQ(server_version_text(170009), "17.9");
}

}  // namespace
}  // namespace pgherd::care
