// How real agents answer a request for a restart, read from the trace of a scenario.
#include <algorithm>

#include <gtest/gtest.h>

#include "sim/run.h"

namespace pgherd::sim {
namespace {

TEST(Restart, WaitsForTheCheckpointAfterAPromotion) {
    RunOptions options;
    options.scenario = std::make_shared<Scenario>(
        read_scenario(PGHERD_SIM_DIR "/scenarios", "restarted-in-its-first-checkpoint").value());
    options.reading = Trace::Reading::everything;
    std::vector<std::string> operations;  // of the new leader
    options.listener = [&](const Trace::Line& line) {
        if (line.member == 1 && line.what == "operator") operations.emplace_back("asked");
        if (line.member == 1 && line.what == "operation done") operations.push_back(line.text);
    };
    EXPECT_FALSE(run(options).violation);
    const std::vector<std::string> expected{"promote", "asked", "checkpoint"};
    EXPECT_FALSE(std::ranges::search(operations, expected).empty()) << testing::PrintToString(operations);
    EXPECT_EQ(std::ranges::count(operations, "restart"), 1) << testing::PrintToString(operations);
}

}  // namespace
}  // namespace pgherd::sim
