#include "cluster/patroni/known_keys.h"

#include <gtest/gtest.h>

#include "lib/base/testing/reference_page.h"

namespace pgherd {
namespace {

// The page has every key that a reader knows, because its tables are generated from the readers.
TEST(KnownKeys, IncludeAllThatTheReferencePageHas) {
    std::string prefix;
    int seen = 0;
    for (const std::string& line : split(repository_text("docs/reference/agent-config.md"), '\n')) {
        if (line == "## Dynamic configuration") prefix = "bootstrap.dcs.";
        if (line == "## Environment variables") break;
        if (!line.starts_with("| `")) continue;
        const std::string path = prefix + split(line, '`')[1];
        if (path.contains("METHOD") || path.ends_with("NAME")) continue;
        const auto dot = path.rfind('.');
        const KnownSection* section = known_section(dot == std::string::npos ? "" : path.substr(0, dot));
        EXPECT_TRUE(section && section->has(path.substr(dot + 1))) << "add " << path << " to known_keys.cc";
        ++seen;
    }
    EXPECT_GT(seen, 100);
}

}  // namespace
}  // namespace pgherd
