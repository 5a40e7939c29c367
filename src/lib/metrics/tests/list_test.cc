// docs/reference/metrics.md has exactly the metrics of the list. REWRITE=1 writes its table anew.
#include "lib/metrics/list.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace pgherd {
namespace {

// There is no directory testdata here, so the path must not go through it.
const std::filesystem::path kPage = PGHERD_ROOT "/docs/reference/metrics.md";

TEST(ListOfMetrics, IsSorted) {
    EXPECT_TRUE(std::ranges::is_sorted(kMetrics, {}, &Metric::name));
    EXPECT_EQ(std::ranges::adjacent_find(kMetrics, {}, &Metric::name), kMetrics.end())
        << "a metric is there twice";
}

TEST(ListOfMetrics, FollowsPrometheusCustoms) {
    for (const Metric& metric : kMetrics) {
        EXPECT_FALSE(metric.help.empty()) << metric.name;
        if (!metric.name.starts_with("pgherd_")) continue;  // other programs chose those names
        EXPECT_EQ(metric.type == "counter", metric.name.ends_with("_total")) << metric.name;
        EXPECT_TRUE(metric.help.ends_with('.')) << metric.name;
    }
}

TEST(ListOfMetrics, IsInTheGuide) {
    std::ostringstream page;
    page << std::ifstream(kPage).rdbuf();
    const std::string text = page.str();
    std::string expected = text.substr(0, text.find("| metric |"));
    expected += "| metric | type | labels | meaning |\n|---|---|---|---|\n";
    for (const Metric& metric : kMetrics)
        expected +=
            fmt::format("| `{}` | {} | {} | {} |\n", metric.name, metric.type, metric.labels, metric.help);
    if (std::getenv("REWRITE")) {
        std::ofstream(kPage) << expected;
        return;
    }
    EXPECT_EQ(text, expected) << "run this test with REWRITE=1";
}

}  // namespace
}  // namespace pgherd
