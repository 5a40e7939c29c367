// The golden list of mistakes: testdata/agent_config_mistakes.txt.
#include <sstream>

#include <gtest/gtest.h>

#include "cluster/patroni/agent_config.h"
#include "lib/base/testing/case_file.h"

namespace pgherd {
namespace {

// A line "$ NAME=VALUE" sets a variable.
std::string mistake_in(const testing::Case& test) {
    std::string yaml;
    Environment environment;
    std::istringstream lines(test.given.at(0));
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("$ ")) {
            const auto equals = line.find('=');
            environment[line.substr(2, equals - 2)] = line.substr(equals + 1);
        } else {
            yaml += line + "\n";
        }
    }
    std::vector<Remark> remarks;
    const auto config = parse_agent_config(yaml, "patroni.yml", environment, &remarks);
    if (!config) return config.error().message;
    std::string said;
    for (const Remark& remark : remarks) said += (remark.serious ? "" : "warning: ") + remark.text + "\n";
    return said.empty() ? "no mistake" : said;
}

TEST(AgentConfigMistakes, EachGetsOneClearMessage) {
    testing::check_cases(PGHERD_TESTDATA "/agent_config_mistakes.txt", mistake_in);
}

TEST(AgentConfigMistakes, ThoseThatPatroniLoadsAreNamedAndDoNotStopAnAgent) {
    testing::check_cases(PGHERD_TESTDATA "/agent_config_remarks.txt", [](const testing::Case& test) {
        const auto config = parse_agent_config(test.given.at(0), "patroni.yml", {});
        return test.given.at(0).contains("\n$ ") || config ? mistake_in(test) : "it does not load";
    });
}

}  // namespace
}  // namespace pgherd
