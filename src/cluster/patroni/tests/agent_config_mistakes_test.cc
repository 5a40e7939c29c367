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
    const auto config = parse_agent_config(yaml, "patroni.yml", environment);
    return config ? "no mistake" : config.error().message;
}

TEST(AgentConfigMistakes, EachGetsOneClearMessage) {
    testing::check_cases(PGHERD_TESTDATA "/agent_config_mistakes.txt", mistake_in);
}

}  // namespace
}  // namespace pgherd
