// How a pod's log is divided among its readers.
#include "cli/kubectl/pod_log.h"

#include <gtest/gtest.h>

namespace pgherd::kubectl {
namespace {

using Texts = std::vector<std::string>;

// A pod whose log is `text`.
struct LoggingPod {
    Result<std::string> text;
    Texts queries;
    Instant now;
    PodLog log{[this](const std::string& query) {
                   queries.push_back(query);
                   return text;
               },
               [this] { return now; }};
};

TEST(PodLog, ReadersShareOneRequestAndGetTheLinesOfTheirService) {
    LoggingPod pod{.text = "01 1Z [steward] a\n02 2Z [postgresql] b\n03 pgherd container: [x] is wrong\n"};
    const auto agent = pod.log.reader("postgresql");
    const auto steward = pod.log.reader("steward");
    EXPECT_EQ(agent(), (Texts{"2Z [postgresql] b", "pgherd container: [x] is wrong"}));
    EXPECT_EQ(steward(), Texts{"1Z [steward] a"});
    EXPECT_EQ(pod.queries, Texts{"timestamps=true"});
}

TEST(PodLog, LinesThatKubernetesRepeatsAreGivenOnce) {
    LoggingPod pod{.text = "01 1Z [steward] a\n"};
    const auto steward = pod.log.reader("steward");
    ASSERT_TRUE(steward());
    pod.text = "01 1Z [steward] a\n02 2Z [steward] a\n";
    pod.now += std::chrono::seconds(1);
    EXPECT_EQ(steward(), Texts{"2Z [steward] a"});
    EXPECT_EQ(pod.queries.back(), "timestamps=true&sinceTime=01");
}

TEST(PodLog, AFailureIsEveryReadersUntilTheNextRequest) {
    LoggingPod pod{.text = fail("forbidden")};
    const auto agent = pod.log.reader("postgresql");
    const auto steward = pod.log.reader("steward");
    EXPECT_FALSE(agent());
    EXPECT_FALSE(steward());
    pod.text = "01 1Z [steward] a\n";
    pod.now += std::chrono::seconds(1);
    EXPECT_EQ(steward(), Texts{"1Z [steward] a"});
}

}  // namespace
}  // namespace pgherd::kubectl
