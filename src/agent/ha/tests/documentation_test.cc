// docs/internals/rules.md is generated from the tables. REWRITE=1 writes it anew.
#include <cstdlib>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>

#include "agent/ha/rule.h"
#include "lib/base/text.h"

namespace pgherd::ha {
namespace {

std::string path() {
    return std::string(PGHERD_ROOT) + "/docs/internals/rules.md";
}

// "Who may take the lock" -> a link to that heading of ha.md. Functions of Patroni stay as they are.
std::string source_of(const Rule& rule) {
    if (rule.source.starts_with("Patroni: ")) return std::string(rule.source);
    std::string anchor;
    for (const char c : to_lower(rule.source))
        if (c != ',') anchor += c == ' ' ? '-' : c;
    return fmt::format("[{}](ha.md#{})", rule.source, anchor);
}

std::string rows(std::span<const Rule> rules) {
    std::string text = "| rule | when, and what then | why |\n|---|---|---|\n";
    for (const Rule& rule : rules)
        text += fmt::format("| `{}`{}{} | {} | {} |\n", rule.name, rule.safety ? " **S**" : "",
                            rule.backs_up.empty() ? "" : fmt::format(", backs up `{}`", rule.backs_up),
                            rule.text, source_of(rule));
    return text;
}

std::string page() {
    std::string text =
        "# Decisions\n\n"
        "Every rule by which an agent decides, written by `agent_ha_test` from the tables in `src/agent/ha` "
        "(run it with "
        "`REWRITE=1` after a change).\n"
        "The tables are searched from the top, and the first rule that applies decides. Its name stands in "
        "the log and in the metrics.\n"
        "**S** marks the safety rules: the simulator must find a violation when one of them is switched off "
        "(together with the rules\n"
        "that it backs up). The last column names the section of [ha.md](ha.md) that explains the rule, or "
        "the function of Patroni\n"
        "that does the same.\n";
    for (const Table& table : tables())
        text += fmt::format("\n## {}\n{}", table.situation, rows(table.rules));
    return text +
           "\n## Duties beside the decision\nAll that are due apply, unless PostgreSQL is being "
           "stopped.\n\n" +
           rows(duties()) +
           "\n## Duties before and after a major upgrade\nAll that are due apply. From the phase `stop` "
           "until the "
           "end of an upgrade, no duty does.\n\n" +
           rows(upgrade_duties()) +
           "\n## Operations that can wait\nThe first that is due applies, if PostgreSQL has nothing else to "
           "do.\n\n" +
           rows(upkeep());
}

TEST(Documentation, ListsEveryRule) {
    if (std::getenv("REWRITE")) std::ofstream(path()) << page();
    std::stringstream written;
    written << std::ifstream(path()).rdbuf();
    EXPECT_EQ(written.str(), page()) << "run agent_ha_test with REWRITE=1";
}

}  // namespace
}  // namespace pgherd::ha
