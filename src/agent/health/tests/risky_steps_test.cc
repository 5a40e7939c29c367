// What is said before a step that can lose commits, and after a rewind that has.
#include "agent/health/risky_steps.h"

#include <gtest/gtest.h>

#include "agent/health/discarded_wal.h"
#include "lib/base/text.h"

namespace pgherd::health {
namespace {

// The primary a and its asynchronous standby b.
class RiskySteps : public ::testing::Test {
  protected:
    RiskySteps() {
        a = {.name = MemberName("a"), .state = MemberState::running, .role = Role::primary};
        b = {.name = MemberName("b"), .state = MemberState::running, .role = Role::replica};
        b.replication_state = kStreaming;
        a.timeline = b.timeline = Timeline{2};
        a.xlog_location = b.xlog_location = view.status.optime = Lsn{5000};
        a.era = b.era = 0;
        view.leader = LeaderRecord{a.name, Revision(1), LeaseId(1)};
        view.config.emplace();
    }
    std::string risks() const { return join(failover_risks(view, b), " "); }

    ClusterView view;
    Member& a = view.members[MemberName("a")];
    Member& b = view.members[MemberName("b")];
};

TEST_F(RiskySteps, APauseDoesNotEndBesideAPrimaryWithoutTheLock) {
    EXPECT_EQ(why_not_resume(view, a.name), std::nullopt);
    b.role = Role::primary;
    EXPECT_TRUE(why_not_resume(view, a.name).value().starts_with("b is running as a primary"));
    EXPECT_TRUE(why_not_resume(view, a.name)
                    .value()
                    .contains("stop PostgreSQL on a and run `pgherd ctl failover --candidate b`"));
    a.state = b.state = MemberState::stopped;
    view.leader.reset();
    EXPECT_EQ(why_not_resume(view, a.name), std::nullopt);
    EXPECT_TRUE(why_not_resume(view, MemberName("c")).value().contains("the last leader c"));
}

TEST_F(RiskySteps, NoRestoreBesideAPatroniThatMayLead) {
    EXPECT_EQ(why_not_restore(view), std::nullopt);
    b.era.reset();
    EXPECT_TRUE(why_not_restore(view));
    b.tags.nofailover = true;
    EXPECT_EQ(why_not_restore(view), std::nullopt);
}

TEST_F(RiskySteps, AFailoverSaysWhatItsCandidateLacks) {
    EXPECT_EQ(risks(), "");
    view.leader.reset();
    EXPECT_TRUE(risks().starts_with("Replication is asynchronous"));
    view.sync = {a.name, 0, {b.name}, Revision(1)};
    EXPECT_EQ(risks(), "");
    view.sync.standbys = {MemberName("c")};
    EXPECT_TRUE(risks().contains("not guaranteed"));
    view.status.optime = Lsn{5100};
    EXPECT_TRUE(risks().starts_with("b is 100 bytes of WAL behind the last leader"));
    a.timeline = Timeline{3};
    EXPECT_TRUE(risks().contains("a reached timeline 3"));
    view.config->pause = true;
    EXPECT_TRUE(risks().contains("nothing stops a former primary"));
    note_ailment(b, Ailment::diverged);
    EXPECT_TRUE(risks().contains("has diverged"));
}

TEST_F(RiskySteps, ADamagedSuccessorIsAWarningUnlessASoundOneCanTakeOver) {
    EXPECT_EQ(damaged_successor(view, b.name), std::nullopt);
    Member sound = b;
    sound.name = MemberName("c");
    b.tags.all["damaged"] = true;
    EXPECT_TRUE(damaged_successor(view, {}).value().starts_with("The data of b is damaged"));
    view.members[sound.name] = sound;
    EXPECT_EQ(damaged_successor(view, {}), std::nullopt);
    EXPECT_TRUE(damaged_successor(view, b.name));
}

TEST_F(RiskySteps, DiscardedCommitsAreAWarningWithAsynchronousReplication) {
    EXPECT_FALSE(check_discarded_wal(view, b.name));
    note_discarded_wal(b, "Two commits are gone.");
    EXPECT_EQ(check_discarded_wal(view, b.name).value().level, Level::warning);
    view.config->synchronous_mode = SynchronousMode::quorum;
    EXPECT_EQ(check_discarded_wal(view, b.name).value().level, Level::ok);
}

}  // namespace
}  // namespace pgherd::health
