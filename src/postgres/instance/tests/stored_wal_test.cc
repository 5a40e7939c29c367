// What is read from the WAL that a real PostgreSQL has written, before and after damage.
#include <fstream>

#include <gtest/gtest.h>

#include "postgres/host/log_rotation.h"
#include "postgres/instance/tests/member.h"
#include "postgres/wal/wal_files.h"

namespace pgherd::postgres {
namespace {

using testing::Member;
using namespace std::chrono_literals;

class StoredWalTest : public testing::MembersTest {
  protected:
    static constexpr std::uint64_t kSegment = 16 << 20;

    void SetUp() override { ASSERT_DONE(one_.bootstrap()); }

    // Gives the end of the record, which is flushed by the commit that follows it.
    Lsn write(std::uint64_t bytes) {
        return parse_lsn(one_.sql("SELECT pg_logical_emit_message(true, 'test', repeat('x', " +
                                  std::to_string(bytes) + "))"))
            .value();
    }
    static WalOnDisk read(Member& member, WalPosition acknowledged = {}) {
        return member
            .get<WalOnDisk>(
                [&](Done<WalOnDisk> done) { member.postgres().read_wal(acknowledged, std::move(done)); })
            .value();
    }
    static WalPosition end_of(Member& member) { return read(member).end; }
    bool has_replaced(Lsn acknowledged) { return read(one_, {{1}, acknowledged}).rewritten; }
    // PostgreSQL's own opinion.
    Lsn recovered() {
        EXPECT_TRUE(one_.start_standby({}));
        EXPECT_TRUE(
            one_.becomes([](const PostgresState& now) { return now.standby() && !now.reads_own_wal; }));
        return one_.observe().replayed;
    }
    std::string file_with(Lsn position) {
        return one_.data_dir() + "/pg_wal/" + wal_file_name(one_.data_dir(), {{1}, position}).value();
    }
    // The second member is promoted, and the first one goes on.
    void fork() {
        ASSERT_DONE(two_.clone(one_.upstream()));
        ASSERT_DONE(two_.start_standby({}));
        ASSERT_DONE(two_.promote());
    }
    Timeline own_commits() {
        return one_
            .get<UpstreamHistory>([&](Done<UpstreamHistory> done) {
                one_.postgres().upstream_history(two_.upstream(), boottime_now() + 10s, std::move(done));
            })
            .value()
            .own_commits_on;
    }

    Member one_{loop_, root_.path(), "one"}, two_{loop_, root_.path(), "two"};
};

TEST_F(StoredWalTest, EndsWhereARecoveryEnds) {
    one_.sql(
        "SELECT count(pg_logical_emit_message(true, 'test', repeat('x', n % 97))) FROM generate_series(1, "
        "50000) n");
    one_.sql("SELECT pg_switch_wal()");
    const Lsn written = write(kSegment);
    ASSERT_DONE(one_.stop(StopMode::immediate));
    const WalPosition end = end_of(one_);
    EXPECT_GT(end.lsn, written);
    EXPECT_EQ(end, (WalPosition{{1}, recovered()}));
}

TEST_F(StoredWalTest, EndsBeforeARecordWithOneWrongByte) {
    const Lsn damaged{write(50000).value / 8192 * 8192 - 100};
    write(100);
    ASSERT_DONE(one_.stop(StopMode::immediate));
    std::fstream(file_with(damaged)).seekp(static_cast<std::streamoff>(damaged.value % kSegment)).put('y');
    const Lsn end = end_of(one_).lsn;
    EXPECT_LT(end, damaged);
    EXPECT_EQ(end, recovered());
}

TEST_F(StoredWalTest, EndsAtAFileThatIsCutOffOrMissing) {
    const Lsn gap{write(2 * kSegment).value / kSegment * kSegment - kSegment};
    ASSERT_DONE(one_.stop(StopMode::immediate));
    std::filesystem::resize_file(file_with(gap), 10000);
    EXPECT_EQ(end_of(one_).lsn.value, gap.value + 8192);
    std::filesystem::remove(file_with(gap));
    EXPECT_EQ(end_of(one_).lsn, gap);
}

TEST_F(StoredWalTest, GoesOnBehindARecordThatACrashHasLeftUnfinished) {
    fork();
    const Lsn unfinished = write(kSegment);
    ASSERT_DONE(one_.stop(StopMode::immediate));
    std::filesystem::remove(file_with(unfinished));
    ASSERT_DONE(one_.start_primary());
    EXPECT_FALSE(own_commits().known());
    write(1);
    EXPECT_EQ(own_commits(), Timeline{1});
}

TEST_F(StoredWalTest, IsNotRewrittenByRestartsOrByTheRemovalOfOldFiles) {
    const Lsn removed = write(100);
    one_.sql("SELECT pg_switch_wal()");
    const Lsn first_of_a_file{(removed.value / kSegment + 1) * kSegment}, kept = write(20000);
    ASSERT_DONE(one_.stop(StopMode::immediate));
    ASSERT_DONE(one_.start_primary());
    ASSERT_DONE(one_.stop(StopMode::fast));
    std::filesystem::remove(file_with(removed));
    for (const Lsn acknowledged : {removed, first_of_a_file, kept, end_of(one_).lsn})
        EXPECT_FALSE(has_replaced(acknowledged)) << to_string(acknowledged);
}

TEST_F(StoredWalTest, IsRewrittenByAPrimaryThatGoesOnAfterALoss) {
    const Lsn lost = write(100), acknowledged = write(50000);
    ASSERT_DONE(one_.stop(StopMode::immediate));
    std::fstream(file_with(lost))
        .seekp(static_cast<std::streamoff>((lost.value / 8192 * 8192 + 3 * 8192 + 100) % kSegment))
        .put('y');
    EXPECT_FALSE(has_replaced(acknowledged)) << "it only ends early";
    ASSERT_DONE(one_.start_primary());
    write(200000);
    ASSERT_DONE(one_.stop(StopMode::fast));
    EXPECT_TRUE(has_replaced(acknowledged));
}

TEST_F(StoredWalTest, FollowsAPromotionFromTheCheckpointBeforeIt) {
    fork();
    two_.sql("CREATE TABLE t ()");
    const Lsn written = two_.observe().position;
    ASSERT_DONE(two_.stop(StopMode::immediate));
    EXPECT_GE(end_of(two_), (WalPosition{{2}, written}));
}

TEST_F(StoredWalTest, ACheckpointBeyondTheForkIsNoCommitButWalThatIsGoneMayHaveHadOne) {
    fork();
    one_.sql("CHECKPOINT; SELECT pg_switch_wal()");
    ASSERT_DONE(one_.stop(StopMode::fast));
    EXPECT_FALSE(own_commits().known());
    std::filesystem::remove(file_with(two_.observe().timeline_history.at(0).lsn));
    EXPECT_EQ(own_commits(), Timeline{1});
}

TEST_F(StoredWalTest, IsReplayedToItsEndAlthoughTheArchiveHasALaterTimeline) {
    fork();
    one_.sql("CREATE TABLE kept AS SELECT 1");
    ASSERT_DONE(one_.stop(StopMode::immediate));
    one_.instance().dynamic.parameters["restore_command"] = "cp " + two_.data_dir() + "/pg_wal/%f %p";
    one_.postgres().configure(one_.instance());
    std::filesystem::create_hard_link(two_.data_dir() + "/pg_wal/00000002.history",
                                      one_.data_dir() + "/pg_wal/00000002.history");
    ASSERT_DONE(one_.act(
        [&](Done<void> done) { one_.postgres().start({.own_wal_first = true}, 20s, std::move(done)); }));
    EXPECT_EQ(one_.sql("TABLE kept"), "1");
}

TEST_F(StoredWalTest, IsReplayedOnItsOwnTimelineIfItRunsPastTheForkOfALaterOne) {
    fork();
    one_.sql("CREATE TABLE own AS SELECT 1");
    ASSERT_DONE(one_.stop(StopMode::immediate));
    std::filesystem::create_hard_link(two_.data_dir() + "/pg_wal/00000002.history",
                                      one_.data_dir() + "/pg_wal/00000002.history");
    ASSERT_DONE(one_.start_standby(two_.upstream()));
    EXPECT_TRUE(one_.becomes([&](const PostgresState&) {
        return testing::content(server_log_path(one_.config())).contains("before current recovery point");
    }));
    EXPECT_EQ(one_.observe().timeline, Timeline{1});
    EXPECT_EQ(own_commits(), Timeline{1});
}

TEST_F(StoredWalTest, IsNotCreditedToALaterTimelineFromTheArchiveByAPromotion) {
    fork();
    write(100);
    ASSERT_DONE(one_.stop(StopMode::immediate));
    one_.instance().dynamic.parameters["restore_command"] =
        "test %f = 00000002.history && cp " + two_.data_dir() + "/pg_wal/%f %p";
    one_.postgres().configure(one_.instance());
    const Lsn end = recovered();
    ASSERT_DONE(one_.promote({3}));
    const std::vector<HistoryLine> history = one_.observe().timeline_history;
    ASSERT_EQ(history.size(), 1U);
    EXPECT_EQ((WalPosition{history[0].timeline, history[0].lsn}), (WalPosition{{1}, end}));
}

TEST_F(StoredWalTest, IsNotOnATimelineWhosePromotionHasWrittenNoRecord) {
    write(100);
    ASSERT_DONE(one_.stop(StopMode::immediate));
    const WalPosition end = end_of(one_);
    const std::string wal = one_.data_dir() + "/pg_wal/";
    std::ofstream(wal + "00000002.history") << "1\t" << to_string(end.lsn) << "\tpromoted\n";
    std::filesystem::copy_file(file_with(end.lsn),
                               wal + wal_file_name(one_.data_dir(), {{2}, end.lsn}).value());
    EXPECT_EQ(end_of(one_), end);
}

TEST_F(StoredWalTest, IsNotRecoveredUncheckedByARestart) {
    ASSERT_DONE(one_.stop(StopMode::immediate));
    EXPECT_FALSE(one_.restart(20s));
    EXPECT_FALSE(one_.observe().running());
}

// `restore_command` feeds a new standby the WAL of timeline 1, up to a point past the fork of timeline 2.
class MissedForkTest : public StoredWalTest {
  protected:
    void SetUp() override {
        ASSERT_NO_FATAL_FAILURE(StoredWalTest::SetUp());
        ASSERT_DONE(three_.clone(one_.upstream()));
        fork();
        own_ = write(1 << 20);  // more than the other timeline has, so the WAL receiver waits
        ASSERT_DONE(one_.stop(StopMode::immediate));
        std::filesystem::create_hard_link(two_.data_dir() + "/pg_wal/00000002.history",
                                          one_.data_dir() + "/pg_wal/00000002.history");
        three_.instance().dynamic.parameters["restore_command"] = "cp " + one_.data_dir() + "/pg_wal/%f %p";
        three_.postgres().configure(three_.instance());
    }
    void receive_later_timeline() {
        ASSERT_DONE(three_.start_standby(two_.upstream()));
        ASSERT_TRUE(three_.becomes([](const PostgresState& now) {
            return now.receiver && now.receiver->timeline == Timeline{2} && now.receiver->latest_end.valid();
        }));
    }
    void promote_from_own_timeline() {
        ASSERT_DONE(three_.promote({3}));
        const std::vector<HistoryLine> history = three_.observe().timeline_history;
        ASSERT_EQ(history.size(), 1U);
        EXPECT_EQ(history[0].timeline, Timeline{1});
        EXPECT_GT(history[0].lsn, own_);
    }

    Member three_{loop_, root_.path(), "three"};
    Lsn own_;
};

TEST_F(MissedForkTest, IsPromotedFromItsOwnTimeline) {
    receive_later_timeline();
    promote_from_own_timeline();
}

TEST_F(MissedForkTest, IsPromotedFromItsOwnTimelineWithoutHavingStreamed) {
    ASSERT_DONE(three_.start_standby({}));
    ASSERT_TRUE(three_.becomes([&](const PostgresState& now) { return now.replayed > own_; }));
    promote_from_own_timeline();
}

TEST_F(MissedForkTest, IsPromotedDespiteAPendingSettingThatPreventsAStart) {
    receive_later_timeline();
    three_.instance().dynamic.parameters["shared_preload_libraries"] = "missing";
    three_.postgres().configure(three_.instance());
    promote_from_own_timeline();
}

TEST_F(MissedForkTest, IsPromotedFromItsOwnTimelineAfterAQueryHasTimedOut) {
    receive_later_timeline();
    const std::vector<pid_t> processes = three_.server_processes();
    for (const pid_t process : processes) ::kill(process, SIGSTOP);
    const auto unanswered = three_.get<PostgresState>(
        [&](Done<PostgresState> done) { three_.postgres().observe(after(100ms), std::move(done)); });
    for (const pid_t process : processes) ::kill(process, SIGCONT);
    ASSERT_FALSE(unanswered.value().in_recovery);
    promote_from_own_timeline();
}

TEST_F(MissedForkTest, IsPromotedAfterAStartThatTakesLongerThanPgCtlTimeout) {
    receive_later_timeline();
    const std::filesystem::path postgres = find_binaries({}, std::nullopt).value().path("postgres");
    const std::filesystem::path slow = root_.path() + "/slow-postgres";
    std::ofstream(slow) << "#!/bin/sh\n[ $1 = -D ] && sleep 4\nexec " << postgres << " \"$@\"\n";
    std::filesystem::permissions(slow, std::filesystem::perms{0755});
    three_.config().postgres.bin_name["postgres"] = std::filesystem::relative(slow, postgres.parent_path());
    three_.config().postgres.pg_ctl_timeout = 3s;
    three_.postgres().reconfigure(three_.config());
    promote_from_own_timeline();
}

TEST_F(MissedForkTest, HasNotLostTheWalThatTheLaterTimelineHides) {
    receive_later_timeline();
    const Lsn replayed = three_.observe().replayed;
    ASSERT_DONE(three_.stop(StopMode::fast));
    EXPECT_EQ(end_of(three_), (WalPosition{{1}, replayed}));
}

TEST_F(MissedForkTest, IsNotOnTheTimelineThatItReceives) {
    receive_later_timeline();
    const PostgresState state = three_.observe();
    EXPECT_GT(state.replayed, own_);
    EXPECT_EQ(state.timeline, Timeline{1});
    EXPECT_FALSE(state.streaming());

    two_.sql("CREATE TABLE theirs AS SELECT 1");
    two_.sql("SELECT pg_logical_emit_message(true, 'test', repeat('x', 2 << 20)); CHECKPOINT");
    EXPECT_TRUE(three_.becomes([&](const PostgresState&) {
        return three_.sql("SELECT pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()") == "t";
    }));
    EXPECT_EQ(three_.observe().received, state.replayed);
    EXPECT_EQ(three_.observe().position, state.replayed);

    ASSERT_DONE(three_.stop(StopMode::fast));
    three_.instance().dynamic.parameters.erase("restore_command");
    three_.postgres().configure(three_.instance());
    ASSERT_DONE(three_.rewind(two_.upstream()));
    EXPECT_TRUE(three_.observe().discarded_wal.contains("1 commit")) << three_.observe().discarded_wal;
    ASSERT_DONE(three_.start_standby(two_.upstream()));
    EXPECT_TRUE(three_.becomes([&](const PostgresState& now) {
        return now.streaming() && now.timeline == Timeline{2} && three_.sql("TABLE theirs") == "1";
    }));
}

}  // namespace
}  // namespace pgherd::postgres
