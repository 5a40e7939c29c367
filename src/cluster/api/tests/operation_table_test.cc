// The table in docs/operate/operations.md is generated from conflict(). REWRITE=1 writes it anew.
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/api/operation.h"
#include "lib/base/text.h"

namespace pgherd::api {
namespace {

std::vector<OperationKind> known_kinds() {
    std::vector<OperationKind> kinds;
    for (int number = 1; number <= std::to_underlying(kLastOperationKind); ++number)
        kinds.push_back(static_cast<OperationKind>(number));
    return kinds;
}

std::string cell(OperationKind running, Conflict outcome) {
    std::vector<std::string> names;
    for (const OperationKind wanted : known_kinds())
        if (conflict(running, wanted) == outcome) names.emplace_back(in_words(wanted));
    return join(names, ", ");
}

std::string conflict_table() {
    std::string text = "| during | these wait | these are refused | these preempt it |\n|---|---|---|---|\n";
    for (const OperationKind running : known_kinds())
        text += fmt::format("| {} | {} | {} | {} |\n", in_words(running), cell(running, Conflict::waits),
                            cell(running, Conflict::refused), cell(running, Conflict::preempts));
    return text;
}

TEST(Operations, TheManualHasTheTableOfConflicts) {
    const std::string path = std::string(PGHERD_ROOT) + "/docs/operate/operations.md",
                      begin = "<!-- generated -->\n";
    std::stringstream file;
    file << std::ifstream(path).rdbuf();
    std::string page = file.str();
    ASSERT_TRUE(page.contains(begin));
    const std::size_t from = page.find(begin) + begin.size(), length = page.find("<!-- end -->") - from;
    if (std::getenv("REWRITE") != nullptr)
        std::ofstream(path) << page.replace(from, length, conflict_table());
    else
        EXPECT_EQ(page.substr(from, length), conflict_table());
}

}  // namespace
}  // namespace pgherd::api
