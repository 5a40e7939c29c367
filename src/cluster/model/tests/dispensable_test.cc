// When a member's data may be taken out of use.
#include "cluster/model/dispensable.h"

#include <gtest/gtest.h>

namespace pgherd {
namespace {

class Dispensable : public testing::Test {
  protected:
    Dispensable() {
        view_.leader.emplace().name = MemberName("a");
        leader().state = MemberState::running;
        leader().role = Role::primary;
    }
    Member& leader() { return view_.members[MemberName("a")]; }
    bool is_dispensable(const char* name) const {
        return check_dispensable(view_, MemberName(name)).has_value();
    }

    ClusterView view_;
};

TEST_F(Dispensable, AnyMemberButTheLeaderIs) {
    EXPECT_TRUE(is_dispensable("b"));
    EXPECT_FALSE(is_dispensable("a"));
}

TEST_F(Dispensable, NoneIsWhileThePromotionIsUnfinished) {
    leader().replay_lsn = Lsn{1};
    EXPECT_FALSE(is_dispensable("b"));
}

TEST_F(Dispensable, AStandbyLeaderCountsWhileItRuns) {
    leader().role = Role::standby_leader;
    leader().replay_lsn = Lsn{1};
    EXPECT_TRUE(is_dispensable("b"));
    leader().state = MemberState::stopped;
    EXPECT_FALSE(is_dispensable("b"));
}

TEST_F(Dispensable, NoneIsDuringAPause) {
    view_.config.emplace().pause = true;
    EXPECT_FALSE(is_dispensable("b"));
}

}  // namespace
}  // namespace pgherd
