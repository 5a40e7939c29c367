#include "agent/brain/kept_voters.h"

#include <gtest/gtest.h>

namespace pgherd::agent {
namespace {

struct KeptVotersTest : testing::Test {
    KeptVotersTest() {
        view.initialize = SystemId(7);
        view.config.emplace().synchronous_mode = SynchronousMode::quorum;
        view.sync = {.leader = MemberName("b"), .standbys = {MemberName("a")}};
        started().see(view);
    }
    KeptVoters started(std::string scope = "shop") {
        return {std::move(scope), disk, [this](const std::string& text) {
                    disk = text;
                    ++writes;
                }};
    }

    ClusterView view;
    std::string disk;
    int writes = 0;
};

TEST_F(KeptVotersTest, OutliveTheAgentAndTheRecord) {
    view.sync = {};
    started().see(view);
    EXPECT_EQ(started().of(view), (std::vector{MemberName("a"), MemberName("b")}));
}

TEST_F(KeptVotersTest, AreWrittenOnlyWhenTheyChange) {
    started().see(view);
    EXPECT_EQ(writes, 1);
}

TEST_F(KeptVotersTest, AreForgottenWhenReplicationBecomesAsynchronous) {
    view.sync = {};
    view.config->synchronous_mode = SynchronousMode::off;
    started().see(view);
    EXPECT_TRUE(started().of(view).empty());
}

TEST_F(KeptVotersTest, DoNotCountInAnotherCluster) {
    EXPECT_TRUE(started("copy-of-shop").of(view).empty());
    view.initialize = SystemId(8);
    EXPECT_TRUE(started().of(view).empty());
}

}  // namespace
}  // namespace pgherd::agent
