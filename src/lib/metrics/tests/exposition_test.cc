// Metrics as Prometheus reads them.
#include "lib/metrics/exposition.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

TEST(Exposition, HasOneHeadForEachFamily) {
    Exposition out;
    out.family("pgherd_decisions_total");
    out.sample(1, {{"rule", "x"}});
    out.sample(2, {{"rule", "y"}, {"more", "z"}});
    out.flag("pgherd_leader", true);
    out.comment("said");
    EXPECT_EQ(out.take(),
              "# HELP pgherd_decisions_total Number of times each rule became the deciding rule.\n"
              "# TYPE pgherd_decisions_total counter\n"
              "pgherd_decisions_total{rule=\"x\"} 1\npgherd_decisions_total{rule=\"y\",more=\"z\"} 2\n"
              "# HELP pgherd_leader 1 if this member holds the leader lock and its lease has not expired.\n"
              "# TYPE pgherd_leader gauge\npgherd_leader 1\n# said\n");
}

TEST(Exposition, WritesAnyBytesOfALabelAsUtf8) {
    EXPECT_EQ(label_value("\"\\\n\xc3\xa9\xe9"), R"(\"\\\né\\xe9)");
}

TEST(Exposition, CountsWhatTookUpToEachBound) {
    Histogram took;
    took.add(std::chrono::milliseconds(20));
    took.add(std::chrono::seconds(500));
    Exposition out;
    out.family("pgherd_takeover_seconds");
    out.sample(took, {{"phase", "x"}});
    const std::string text = out.take();
    EXPECT_TRUE(text.contains("pgherd_takeover_seconds_bucket{phase=\"x\",le=\"0.01\"} 0\n")) << text;
    EXPECT_TRUE(text.contains("pgherd_takeover_seconds_bucket{phase=\"x\",le=\"0.03\"} 1\n"));
    EXPECT_TRUE(text.contains("pgherd_takeover_seconds_bucket{phase=\"x\",le=\"+Inf\"} 2\n"));
    EXPECT_TRUE(text.contains("pgherd_takeover_seconds_sum{phase=\"x\"} 500.02\n"));
    EXPECT_TRUE(text.contains("pgherd_takeover_seconds_count{phase=\"x\"} 2\n"));
}

TEST(Exposition, EscapesTheValuesOfLabels) {
    Exposition out({{"scope", "a\\b\"c\nd"}});
    out.single("patroni_version", 0.5);
    out.sample("8", {{"more", ""}});
    const std::string text = out.take();
    EXPECT_TRUE(
        text.ends_with("\npatroni_version{scope=\"a\\\\b\\\"c\\nd\"} 0.5\n"
                       "patroni_version{scope=\"a\\\\b\\\"c\\nd\",more=\"\"} 8\n"))
        << text;
}

}  // namespace
}  // namespace pgherd
