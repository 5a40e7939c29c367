// docs/internals/traces.md: what the members of a cluster do in three situations, line by line, as the
// simulator tells it. REWRITE=1 writes the page anew; read the difference before you commit it.
#include <cstdlib>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "sim/run.h"

namespace pgherd::sim {
namespace {

using std::chrono::seconds;

struct Story {
    std::string title;
    std::string introduction;
    std::vector<ScenarioEvent> events;
    Duration until;
    JsonObject settings;
};

// A line of the trace as a sentence; {} is its text. Other lines are noise in a story.
const std::map<std::string_view, std::string_view> kSentences{
    {"power off", "The machine loses its power."},
    {"operator", "An operator asks this member: `{}`"},
    {"answers", "It answers {}."},
    {"promoted", "PostgreSQL is promoted {}."},
    {"gone", "PostgreSQL has stopped."},
    {"streaming", "PostgreSQL streams {}."},
    {"set sync names", "PostgreSQL gets `synchronous_standby_names = {}`."},
};
// Rules that say only that something goes on, and records that change all the time.
const std::set<std::string_view> kQuietRules{"operation-in-progress", "starting", "stopping", "following"};
const std::set<std::string_view> kRecords{"leader", "sync", "timeline", "config", "failover"};

class Teller {
  public:
    void hear(const Trace::Line& line) {
        if (line.what == "SCENARIO" && !begin_) begin_ = line.at;
        over_ = over_ || line.what == "everything heals";
        if (!begin_ || over_) return;
        const std::string who =
            line.member == Trace::kNobody ? "the store" : fmt::format("m{}", line.member + 1);
        if (line.what == "decides") return decides(line, who);
        if (line.what == "store") return changes(line, who);
        if (line.what == "answers" && line.text.contains("a primary")) return;  // whether it is settled
        if (const auto found = kSentences.find(line.what); found != kSentences.end())
            row(line, who, fmt::format(fmt::runtime(found->second), line.text));
    }
    std::string table() const { return "| after | who | what happens | rule |\n|---|---|---|---|\n" + rows_; }

  private:
    void decides(const Trace::Line& line, const std::string& who) {
        const auto colon = line.text.find(": ");
        const std::string rule = line.text.substr(0, colon);
        if (kQuietRules.contains(rule) || (rule == "leading" && !leads_.insert(who).second)) return;
        row(line, who, line.text.substr(colon + 2), "`" + rule + "`");
    }
    void changes(const Trace::Line& line, const std::string& who) {
        const auto end = line.text.find(' ');
        const std::string key = line.text.substr(0, end);
        if (kRecords.contains(key)) row(line, who, fmt::format("`{}`{}", key, line.text.substr(end)));
    }
    void row(const Trace::Line& line, const std::string& who, const std::string& what,
             const std::string& rule = "") {
        if (std::exchange(last_[who], what) == what) return;
        // Only times that tell something: of what follows within a moment, the first has one.
        std::string after;
        if (!shown_ || line.at - *shown_ > std::chrono::milliseconds(50))
            after = fmt::format("{:.1f} s", std::chrono::duration<double>(line.at - *begin_).count());
        shown_ = line.at;
        rows_ += fmt::format("| {} | {} | {} | {} |\n", after, who, what, rule);
    }

    std::optional<Duration> begin_;
    std::optional<Duration> shown_;  // the last row's time
    bool over_ = false;
    std::map<std::string, std::string> last_;  // each one's last row
    std::set<std::string> leads_;              // who has said that it leads
    std::string rows_;
};

std::string tell(const Story& story) {
    auto scenario = std::make_shared<Scenario>();
    scenario->name = story.title;
    scenario->dcs = {{"ttl", 10}, {"loop_wait", 3}, {"retry_timeout", 3}};
    for (const auto& [key, value] : story.settings) scenario->dcs[key] = value;
    scenario->events = story.events;
    scenario->until = story.until;
    Teller teller;
    RunOptions options;
    options.scenario = scenario;
    options.reading = Trace::Reading::everything;
    options.listener = [&teller](const Trace::Line& line) { teller.hear(line); };
    const auto result = run(options);
    EXPECT_FALSE(result.violation) << story.title;
    return fmt::format("\n## {}\n\n{}\n\n{}", story.title, story.introduction, teller.table());
}

std::string page() {
    std::string text =
        "# Three conversations\n\n"
        "What the members m1, m2 and m3 of a cluster do, line by line. `sim_test` writes this page from runs "
        "of "
        "the simulator, which runs the\n"
        "real agent (`REWRITE=1 sim_test` after a change). A line with a rule is a decision of that member's "
        "agent; [rules.md](rules.md)\n"
        "lists all rules, and [ha.md](ha.md) explains them. `ttl` is 10 seconds here.\n";
    text +=
        tell({"A failover",
              "The machine of the primary loses its power. Nobody is told: the others notice when its lease "
              "has ended.",
              {{seconds(1), "power-off", {"first"}}},
              seconds(25),
              {}});
    text += tell({"A planned switchover",
                  "An operator wants another leader. No commit is lost, and the lock is handed over without "
                  "waiting for a lease.",
                  {{seconds(1), "switchover", {"first"}}},
                  seconds(10),
                  {}});
    text +=
        tell({"A changed setting",
              "An operator switches synchronous replication on. From then on a commit waits for a standby, "
              "and `sync` names the standby that may take over.",
              {{seconds(1), "synchronous", {"first", "on"}}},
              seconds(10),
              {}});
    return text;
}

TEST(Conversations, AreAsTheSimulatorTellsThem) {
    const std::string path = PGHERD_SIM_DIR "/../docs/internals/traces.md";
    const std::string told = page();
    if (std::getenv("REWRITE") != nullptr) std::ofstream(path) << told;
    std::stringstream written;
    written << std::ifstream(path).rdbuf();
    EXPECT_EQ(written.str(), told) << "run sim_test with REWRITE=1, and read the difference";
}

}  // namespace
}  // namespace pgherd::sim
