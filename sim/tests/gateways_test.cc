// When real agents stop PostgreSQL while gateways report to them, read from the trace of a scenario.
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <gtest/gtest.h>

#include "sim/run.h"

namespace pgherd::sim {
namespace {

constexpr Duration kGatewayPatience = std::chrono::seconds(3);  // the scenario's drain, and a second
constexpr Duration kAtOnce = std::chrono::milliseconds(20);

class StopWatcher {
  public:
    int answered = 0;
    int timed_out = 0;
    int resumed = 0;
    std::set<std::string> waiting_rules;

    void hear(const Trace::Line& line) {
        if (line.what == "SCENARIO") watching_ = true;
        if (line.what == "everything heals") watching_ = false;
        if (!watching_) return;
        SCOPED_TRACE("m" + std::to_string(line.member + 1) + " at " + to_text(line.at));
        if (line.what == "decides") decided(line);
        if (line.what == "running as a primary" || line.what == "promote") primary_is_due_ = false;
        if (const auto wait = waits_.find(line.member);
            wait != waits_.end() && line.what == "gateway is ready") {
            wait->second.ready.insert(line.text);
            wait->second.last_ready = line.at;
        }
        if (line.what == "gateway hangs") hanging_.insert(line.text);
        // One that was hanging when its machine stopped has been replaced.
        if (line.what == "gateway goes on" || line.what == "gateway is ready") {
            hanging_.erase(line.text);
            for (auto& [member, gateways] : forgotten_) gateways.erase(line.text);
            for (auto& [member, gateways] : silent_) gateways.erase(line.text);
        }
        if (line.what != "gateway resumes") return;
        ++resumed;
        EXPECT_FALSE(primary_is_due_) << "handing_over was withdrawn too early";
        EXPECT_NE(line.text, "") << "handing_over was withdrawn without a primary";
    }

  private:
    struct Wait {
        Duration began;
        std::set<std::string> ready = {};
        Duration last_ready{};
    };

    void decided(const Trace::Line& line) {
        const std::string rule = line.text.substr(0, line.text.find(':'));
        if (rule.starts_with("gateways-prepare")) {
            waiting_rules.insert(rule);
            if (preparing_.insert(line.member).second) silent_[line.member] = hanging_;
        }
        if (rule.ends_with("-waits-for-poolers") || rule.ends_with("-waits-for-gateways")) {
            waiting_rules.insert(rule);
            waits_.try_emplace(line.member, line.at);
            primary_is_due_ = primary_is_due_ || rule.ends_with("-poolers");
            return;
        }
        const bool stops = rule == "restart-requested" || rule == "switchover" ||
                           rule == "end-stops-postgres" || rule == "upgrade-stops-the-primary";
        // A switchover asks its candidates again after the wait.
        if (!stops && rule != "ask-the-candidates") return;
        if (auto wait = waits_.extract(line.member)) {
            std::set<std::string> absent = std::exchange(silent_[line.member], {});
            absent.insert(forgotten_[line.member].begin(), forgotten_[line.member].end());
            check(wait.mapped(), line.at, absent.size());
            preparing_.erase(line.member);
            have_waited_.insert(line.member);
        }
        if (rule == "switchover") forgotten_[line.member] = hanging_;
        if (stops) EXPECT_EQ(have_waited_.erase(line.member), 1U) << rule << " without a wait";
    }

    void check(const Wait& wait, Duration end, std::size_t absent) {
        const bool all_ready = wait.ready.size() + absent == 3;
        ++(all_ready ? answered : timed_out);
        const Duration due = all_ready ? wait.last_ready : wait.began + kGatewayPatience;
        EXPECT_GE(end, due);
        EXPECT_LT(end, due + kAtOnce);
    }

    bool watching_ = false;
    bool primary_is_due_ = false;
    std::map<int, Wait> waits_;
    std::set<int> have_waited_;
    std::set<std::string> hanging_;
    // A former primary knows only the gateways that have reported since its switchover.
    std::map<int, std::set<std::string>> forgotten_;
    // Nor does it wait again for those that have been silent throughout its preparation.
    std::set<int> preparing_;
    std::map<int, std::set<std::string>> silent_;
};

TEST(Gateways, EveryOrderlyStopBeginsWhenTheLastOneIsReadyOrItsTimeIsUp) {
    auto scenario = read_scenario(PGHERD_SIM_DIR "/scenarios", "gateways-are-waited-for");
    ASSERT_TRUE(scenario) << scenario.error().message;
    StopWatcher all;
    for (scenario->seed = 1; scenario->seed <= 10; ++scenario->seed) {
        SCOPED_TRACE("seed " + std::to_string(scenario->seed));
        StopWatcher watcher;
        const RunResult result = run({.scenario = std::make_shared<Scenario>(*scenario),
                                      .reading = Trace::Reading::everything,
                                      .listener = [&](const Trace::Line& line) { watcher.hear(line); }});
        EXPECT_FALSE(result.violation) << result.violation->what;
        all.answered += watcher.answered;
        all.timed_out += watcher.timed_out;
        all.resumed += watcher.resumed;
        all.waiting_rules.merge(watcher.waiting_rules);
    }
    EXPECT_GT(all.answered, 0);
    EXPECT_GT(all.timed_out, 0);
    EXPECT_GT(all.resumed, 0);
    for (const char* rule :
         {"restart-waits-for-poolers", "switchover-waits-for-poolers", "upgrade-waits-for-poolers",
          "end-waits-for-poolers", "standby-restart-waits-for-gateways", "standby-end-waits-for-gateways",
          "gateways-prepare-restart", "gateways-prepare-switchover"})
        EXPECT_TRUE(all.waiting_rules.contains(rule)) << rule;
}

}  // namespace
}  // namespace pgherd::sim
