// The status compares the leader's pg_stat_replication with the standbys' own records, so it must not lag.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "sim/run.h"

namespace pgherd::sim {
namespace {

// For each standby of a new cluster: how long after its record the leader has seen it.
std::map<std::string, Duration> delays_of_the_leader(const Scenario& scenario) {
    std::string leader;
    std::map<std::string, Duration> recorded;
    std::map<std::string, Duration> seen;
    const auto hear = [&](const Trace::Line& line) {
        for (const std::string name : {"m1", "m2", "m3"}) {
            if (line.what == "sees" && line.text.contains(name)) seen.try_emplace(name, line.at);
            if (line.what != "store") continue;
            if (leader.empty() && line.text == "leader = " + name) leader = name;
            if (line.text.starts_with("members/" + name) && line.text.contains("streaming"))
                recorded.try_emplace(name, line.at);
        }
    };
    const RunResult result = run({.scenario = std::make_shared<Scenario>(scenario),
                                  .reading = Trace::Reading::everything,
                                  .listener = hear});
    EXPECT_FALSE(result.violation);
    recorded.erase(leader);
    for (auto& [name, at] : recorded) at = seen.at(name) - at;
    return recorded;
}

TEST(Receivers, TheLeaderSeesAStandbyAsSoonAsItsRecordSaysThatItStreams) {
    for (const char* name : {"restarted-in-its-first-checkpoint", "standby-cluster-switchover"}) {
        Scenario scenario = read_scenario(PGHERD_SIM_DIR "/scenarios", name).value();
        for (scenario.seed = 1; scenario.seed <= 5; ++scenario.seed) {
            const auto delays = delays_of_the_leader(scenario);
            EXPECT_EQ(delays.size(), 2U) << name << ", seed " << scenario.seed;
            for (const auto& [standby, delay] : delays)
                EXPECT_LT(delay, std::chrono::milliseconds(50))
                    << name << ", seed " << scenario.seed << ", " << standby;
        }
    }
}

}  // namespace
}  // namespace pgherd::sim
