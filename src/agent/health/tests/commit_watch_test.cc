// When the commits of a primary count as waiting for its synchronous standbys.
#include "agent/health/commit_watch.h"

#include <gtest/gtest.h>

namespace pgherd::health {
namespace {

class Commits : public testing::Test {
  protected:
    Commits() {
        pg.postmaster = Postmaster::running;
        pg.in_recovery = false;
        pg.position = Lsn{100};
        pg.synchronous_standby_names = "ANY 1 (b,c)";
        for (const char* name : {"b", "c"})
            pg.replication.push_back({.application_name = name,
                                      .state = "streaming",
                                      .sync_state = "quorum",
                                      .flush_lsn = Lsn{100}});
    }
    bool wait_after(int seconds) {
        now += std::chrono::seconds(seconds);
        watch.see(pg, now);
        return watch.waiting();
    }

    PostgresState pg;
    Instant now;
    CommitWatch watch;
};

TEST_F(Commits, WaitAtOnceWhenTooFewSynchronousStandbysAreConnected) {
    pg.replication.pop_back();
    EXPECT_FALSE(wait_after(1));
    pg.synchronous_standby_names = "ANY 2 (b,c)";
    EXPECT_TRUE(wait_after(0));
    pg.synchronous_standby_names = "*";
    pg.replication[0].state = "catchup";
    EXPECT_TRUE(wait_after(0));
    pg.synchronous_standby_names = "";
    EXPECT_FALSE(wait_after(0));
}

TEST_F(Commits, WaitWhenConnectedStandbysConfirmNothingAnyMore) {
    EXPECT_FALSE(wait_after(60));
    EXPECT_FALSE(wait_after(60)) << "there is nothing to confirm";
    pg.position = Lsn{200};
    EXPECT_FALSE(wait_after(2));
    EXPECT_TRUE(wait_after(1));
    pg.replication[1].flush_lsn = Lsn{150};
    EXPECT_FALSE(wait_after(1)) << "one standby is enough, and it moves";
}

TEST_F(Commits, WaitWhenOnlyOtherStandbysAreConnected) {
    EXPECT_FALSE(wait_after(1));
    for (ReplicationRow& row : pg.replication) row.sync_state = "async";
    EXPECT_FALSE(wait_after(1)) << "PostgreSQL may not have read the names yet";
    EXPECT_TRUE(wait_after(3));
}

TEST_F(Commits, OfANewPrimaryWaitUntilAStandbyIsSynchronous) {
    for (ReplicationRow& row : pg.replication) row.sync_state = "async";
    EXPECT_TRUE(wait_after(1));
    EXPECT_TRUE(wait_after(1));
    pg.replication[0].sync_state = "quorum";
    EXPECT_FALSE(wait_after(0));
}

TEST_F(Commits, DoNotWaitOnAStandby) {
    pg.in_recovery = true;
    pg.replication.clear();
    EXPECT_FALSE(wait_after(60));
    EXPECT_FALSE(wait_after(60));
}

}  // namespace
}  // namespace pgherd::health
