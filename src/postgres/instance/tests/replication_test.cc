// Two members with a real PostgreSQL each: copies, streaming, promotions and rewinds.
#include <future>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "postgres/host/binaries.h"
#include "postgres/host/datadir.h"
#include "postgres/instance/tests/member.h"

namespace pgherd::postgres {
namespace {

using guard::testing::eventually;
using testing::alive;
using testing::as_server_user;
using testing::content;
using testing::Member;
using namespace std::chrono_literals;

class ReplicationTest : public testing::MembersTest {};

TEST_F(ReplicationTest, AStandbyStartsAlthoughANewerTimelineBranchesOffBehindIt) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    const std::string archive = root_.path() + "/00000002.history";
    two.config().postgres.recovery_conf = {{"restore_command", "cp " + root_.path() + "/%f %p 2>/dev/null"}};
    two.postgres().reconfigure(two.config());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    for (const std::string& history : {two.data_dir() + "/pg_wal/00000002.history", archive}) {
        ASSERT_DONE(two.stop(StopMode::fast));
        ASSERT_DONE(write_file(find_identity("").value(), history, "1\t0/1000100\trestored\n"));
        ASSERT_DONE(two.start_standby(one.upstream()));
        EXPECT_TRUE(
            two.becomes([](const PostgresState& now) { return now.streaming() && now.timeline.value == 1; }));
    }
}

TEST_F(ReplicationTest, AStandbyStartsAlthoughANewerTimelineHidesTheFileWithItsCheckpoint) {
    Member one(loop_, root_.path(), "one");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(one.stop(StopMode::fast));
    ASSERT_DONE(one.start_standby({}));
    ASSERT_DONE(one.promote());
    one.sql("CHECKPOINT");
    ASSERT_DONE(one.stop(StopMode::fast));
    ASSERT_DONE(write_file(find_identity("").value(), one.data_dir() + "/pg_wal/00000003.history",
                           "1\t0/1000100\trestored\n"));
    ASSERT_DONE(one.start_standby({}));
    EXPECT_TRUE(
        one.becomes([](const PostgresState& now) { return now.standby() && now.timeline.value == 2; }));
}

TEST_F(ReplicationTest, ClonesFollowsPromotesAndRewinds) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    one.sql("CREATE TABLE t (n int); INSERT INTO t VALUES (1)");
    ASSERT_DONE(two.clone(one.upstream("two")));  // the slot does not exist yet
    ASSERT_DONE(one.sync_slots({{"two", {}}}));
    ASSERT_DONE(two.start_standby(one.upstream("two")));
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return now.standby() && now.streaming(); }));
    EXPECT_EQ(two.observe().timeline.value, 1u);
    ASSERT_DONE(two.arm(100ms));
    loop_.run_until([] { return false; }, 300ms);
    EXPECT_TRUE(two.observe().standby())
        << "a standby was ended at the deadline of a lock that it does not need";
    EXPECT_TRUE(one.becomes([](const PostgresState& now) {
        return now.replication.size() == 1 && now.replication[0].application_name == "two" &&
               now.slots[0].active;
    }));
    EXPECT_EQ(content(two.data_dir() + "/postgresql.conf").find("s3cret"), std::string::npos);

    // Synchronous: confirmed in the walsender as well.
    ASSERT_DONE(one.set_synchronous_standby_names("1 (two)"));
    EXPECT_EQ(one.observe().replication.at(0).sync_state, "sync");
    // Nor is a change of the number alone a guess: with two wanted and one there, a commit waits from the
    // first on.
    ASSERT_DONE(one.set_synchronous_standby_names("ANY 1 (two, three)"));
    one.sql("INSERT INTO t VALUES (0); DELETE FROM t WHERE n = 0");
    ASSERT_DONE(one.set_synchronous_standby_names("ANY 2 (two, three)"));
    EXPECT_EQ(one.observe().replication.at(0).sync_state, "quorum");
    // A commit that waits ends, although the standby has confirmed it before its name was there.
    ASSERT_DONE(one.set_synchronous_standby_names("1 (three)"));
    auto waiting = std::async(std::launch::async, [&] { return one.sql("INSERT INTO t VALUES (0)"); });
    ASSERT_TRUE(eventually([&] {
        return one.sql(
                   "SELECT flush_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication WHERE EXISTS "
                   "(SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')") == "t";
    }));
    ASSERT_DONE(one.set_synchronous_standby_names("1 (two)"));
    EXPECT_EQ(waiting.wait_for(3s), std::future_status::ready);
    one.sql("DELETE FROM t WHERE n = 0");
    // A standby takes it over for the time after its promotion.
    const auto replayed = two.set_synchronous_standby_names("ANY 1 (one)");
    ASSERT_DONE(replayed);
    EXPECT_TRUE(replayed->valid());
    EXPECT_EQ(two.sql("SHOW synchronous_standby_names"), "ANY 1 (one)");
    ASSERT_DONE(two.set_synchronous_standby_names(""));
    ASSERT_DONE(one.set_synchronous_standby_names(""));

    // A restarted brain of a standby keeps the upstream when it reloads.
    two.restart_brain();
    ASSERT_DONE(two.reload());
    EXPECT_NE(content(two.data_dir() + "/postgresql.conf").find(std::to_string(one.config().postgres.port)),
              std::string::npos);

    // A standby is not promoted without a deadline.
    EXPECT_FALSE(two.act([&](Done<void> done) { two.postgres().promote({}, std::move(done)); }));

    // The primary crashes with WAL that the standby does not have.
    ASSERT_DONE(two.follow({}));
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return !now.streaming(); }));
    one.sql("INSERT INTO t VALUES (2)");
    ::kill(one.postmaster(), SIGKILL);
    ASSERT_TRUE(loop_.run_until([&] { return one.seen(PostgresEvent::postmaster_died); }, 10s));
    EXPECT_EQ(two.observe().timeline.value, 1u);
    const Instant begin = boottime_now();
    ASSERT_DONE(two.promote());
    RecordProperty("promotion_ms", static_cast<int>((boottime_now() - begin) / 1ms));
    EXPECT_EQ(two.sql("INSERT INTO t VALUES (3) RETURNING n"), "3");
    EXPECT_TRUE(two.becomes([](const PostgresState& now) {
        return now.primary() && now.timeline.value == 2 && now.timeline_history.size() == 1;
    }));

    const auto history = one.get<UpstreamHistory>([&](Done<UpstreamHistory> done) {
        one.postgres().upstream_history(two.upstream(), boottime_now() + 5s, std::move(done));
    });
    ASSERT_DONE(history);
    EXPECT_EQ(history->timeline.value, 2u);
    Upstream by_name = two.upstream();
    by_name.host = "127.0.0.77,localhost";  // nobody is at the first
    EXPECT_TRUE(one.get<UpstreamHistory>([&](Done<UpstreamHistory> done) {
        one.postgres().upstream_history(by_name, boottime_now() + 5s, std::move(done));
    }));
    EXPECT_FALSE(history->in_recovery);
    ASSERT_EQ(history->switchpoints.size(), 1u);

    // Nobody answers there: nothing is changed, and the directory is as good as before.
    Upstream nobody{MemberName("x"), "127.0.0.1", free_port(), ""};
    const auto unreached = one.rewind(nobody);
    ASSERT_FALSE(unreached);
    EXPECT_EQ(unreached.error().code, ErrorCode::unavailable) << unreached.error().message;
    EXPECT_EQ(one.observe().data, DataDirectory::valid);

    // The crashed one's lock file names a process that is something else by now.
    const Program other(as_server_user({"/usr/bin/sleep", "infinity"}), root_.path() + "/sleep.log");
    std::ofstream(one.data_dir() + "/postmaster.pid") << fmt::format("{}\n{}\n", other.pid(), one.data_dir());
    // pg_rewind trusts pg_control of the source, which names the new timeline only after a checkpoint.
    ASSERT_DONE(two.checkpoint(false));
    ASSERT_DONE(one.rewind(two.upstream()));
    ASSERT_DONE(two.sync_slots({{"one", {}}}));
    ASSERT_DONE(one.start_standby(two.upstream("one")));
    ASSERT_TRUE(
        one.becomes([](const PostgresState& now) { return now.streaming() && now.timeline.value == 2; }));
    EXPECT_TRUE(one.becomes([&](const PostgresState&) {
        return one.sql("SELECT string_agg(n::text, ',' ORDER BY n) FROM t") == "1,3";
    }));

    // A planned change of roles, to a timeline number above some that others have claimed.
    ASSERT_DONE(two.stop(StopMode::fast));
    ASSERT_DONE(one.promote(Timeline{5}));
    EXPECT_TRUE(one.becomes([](const PostgresState& now) {
        return now.primary() && now.timeline.value == 5 && now.newest_timeline.value == 5;
    }));
    ASSERT_DONE(two.start_standby(one.upstream()));
    EXPECT_TRUE(
        two.becomes([](const PostgresState& now) { return now.streaming() && now.timeline.value == 5; }));

    // What a promotion that never happened leaves behind is no obstacle for the next start.
    ASSERT_DONE(two.stop(StopMode::fast));
    std::ofstream(two.data_dir() + "/pg_wal/00000006.history") << "# pgherd passed over this number\n";
    ASSERT_DONE(two.start_standby(one.upstream()));
    EXPECT_TRUE(two.becomes([](const PostgresState& now) {
        return now.streaming() && now.timeline.value == 5 && now.newest_timeline.value == 5;
    }));
    // Nor are they where a standby that runs finds them.
    std::ofstream(two.data_dir() + "/pg_wal/00000006.history") << "# pgherd passed over this number\n";
    ASSERT_DONE(one.stop(StopMode::fast));
    ASSERT_DONE(one.arm());
    ASSERT_DONE(one.start_primary());
    EXPECT_TRUE(
        two.becomes([](const PostgresState& now) { return now.streaming() && now.timeline.value == 5; }));
    ASSERT_DONE(two.promote(Timeline{9}));
    EXPECT_TRUE(two.becomes([](const PostgresState& now) {
        return now.primary() && now.timeline.value == 9 && now.timeline_history.size() == 3;
    }));
}

// The process that replays WAL may start another one that receives it, as long as it has not read that there
// is nobody to receive from.
TEST_F(ReplicationTest, HasNotLeftAPrimaryWhileItMayReceiveFromItAgain) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return now.standby() && now.streaming(); }));
    const std::vector<pid_t> replaying = two.processes("startup"), receiving = two.processes("walreceiver");
    ASSERT_EQ(replaying.size(), 1u);
    ASSERT_EQ(receiving.size(), 1u);
    ::kill(replaying.front(), SIGSTOP);
    ::kill(receiving.front(), SIGTERM);
    ASSERT_TRUE(eventually([&] { return !alive(receiving.front()); }));
    const auto leave = [&] { return two.follow({}); };
    EXPECT_FALSE(leave());
    ::kill(replaying.front(), SIGCONT);
    ASSERT_DONE(leave());
    EXPECT_EQ(two.sql("SELECT count(*) FROM pg_stat_wal_receiver"), "0");
}

TEST_F(ReplicationTest, LeavesAnIncompleteDirectoryWhenACloneFails) {
    Member one(loop_, root_.path(), "one");
    EXPECT_FALSE(one.clone({MemberName("x"), "127.0.0.1", free_port(), ""}));
    EXPECT_EQ(one.observe().data, DataDirectory::incomplete);
    EXPECT_FALSE(one.start_standby({}));

    // Its remains do not take the place of what was moved aside before.
    std::filesystem::create_directory(one.data_dir() + ".failed");
    std::ofstream(one.data_dir() + ".failed/letter.txt") << "dear";
    ASSERT_DONE(one.quarantine());
    EXPECT_EQ(one.observe().data, DataDirectory::absent);
    EXPECT_EQ(content(one.data_dir() + ".failed/letter.txt"), "dear");
}

TEST_F(ReplicationTest, AnInterruptEndsACloneAndSkipsItsOtherMethods) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    two.config().postgres.create_replica_methods = {
        {.name = "hangs", .command = fmt::format("sh -c 'touch {}.began; sleep 600'", two.data_dir())},
        {.name = "basebackup"}};
    two.postgres().reconfigure(two.config());
    std::optional<Status> cloned;
    two.postgres().clone(one.upstream(), {}, [&](Status result) { cloned = std::move(result); });
    ASSERT_TRUE(two.becomes([&](const PostgresState&) {
        if (exists(two.data_dir() + ".began")) two.postgres().interrupt();
        return cloned.has_value();
    }));
    EXPECT_EQ(cloned.value().error().code, ErrorCode::cancelled);

    two.config().postgres.create_replica_methods.clear();
    two.postgres().reconfigure(two.config());
    ASSERT_DONE(two.clone(one.upstream()));
}

TEST_F(ReplicationTest, AnInterruptEndsTheWaitForAStandbyThatIsStarting) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    // Without its WAL and without an upstream server, the clone never becomes consistent.
    for (const auto& entry : std::filesystem::directory_iterator(two.data_dir() + "/pg_wal"))
        if (entry.is_regular_file()) std::filesystem::remove(entry);
    std::optional<Status> started;
    two.postgres().start({.standby = true}, 10min, [&](Status result) { started = std::move(result); });
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return now.postmaster == Postmaster::starting; }));
    ASSERT_TRUE(two.becomes([&](const PostgresState&) {
        two.postgres().interrupt();
        return started.has_value();
    }));
    EXPECT_EQ(started.value().error().code, ErrorCode::cancelled);
}

TEST_F(ReplicationTest, ClonesWithoutItsSlotFromAServerThatSpeaksGerman) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    one.config().postgres.parameters["lc_messages"] = "C.UTF-8";  // which follows LANGUAGE
    one.postgres().reconfigure(one.config());
    ::setenv("LANGUAGE", "de", 1);
    const Status made = one.bootstrap();
    ::unsetenv("LANGUAGE");
    ASSERT_DONE(made);
    ASSERT_DONE(two.clone(one.upstream("missing")));
}

// Of a brain that was killed: pg_basebackup ends with it, and the part of it that receives WAL does not.
// It keeps the slot, for which the standby would wait for ever.
TEST_F(ReplicationTest, EndsWhatAnInterruptedCloneHasLeftRunning) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(one.sync_slots({{"two", {}}}));
    const auto binaries = find_binaries(one.config().postgres, std::nullopt);
    ASSERT_DONE(binaries);
    Program copy(
        as_server_user({"/usr/bin/env", "PGHERD_FILLS=" + two.data_dir(), binaries->path("pg_basebackup"),
                        "--pgdata=" + two.data_dir(), "--wal-method=stream", "--slot=two",
                        "--checkpoint=fast", "--max-rate=32k",
                        fmt::format("--dbname=host=127.0.0.1 port={} user=replicator password=repl-s3cret",
                                    one.config().postgres.port)}),
        root_.path() + "/copy.log");
    const auto receives = [&] {
        return one.sql("SELECT active FROM pg_replication_slots WHERE slot_name = 'two'") == "t";
    };
    ASSERT_TRUE(eventually(receives)) << content(root_.path() + "/copy.log");
    copy.stop();
    std::ofstream(two.data_dir() + ".pgherd") << "clone under way: the data directory is incomplete\n";

    ASSERT_DONE(two.quarantine());
    EXPECT_TRUE(eventually([&] { return !receives(); }));
    ASSERT_DONE(two.clone(one.upstream("two")));
    ASSERT_DONE(two.start_standby(one.upstream("two")));
    EXPECT_TRUE(two.becomes([](const PostgresState& now) { return now.standby() && now.streaming(); }));
}

TEST_F(ReplicationTest, ARewindLeavesARecordBehindTheEndOfAnIdleSource) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_DONE(two.stop(StopMode::fast));
    one.sql("SELECT pg_switch_wal()");
    const std::string end = one.sql("SELECT pg_current_wal_insert_lsn()");
    ASSERT_DONE(two.rewind(one.upstream()));
    EXPECT_NE(one.sql("SELECT pg_current_wal_insert_lsn()"), end);
}

// Paths as in the examples of Patroni, relative to where the agent was started.
TEST_F(ReplicationTest, UnderstandsRelativePathsAndKnowsHowFarARewindCame) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(two.bootstrap());
    const auto before = std::filesystem::current_path();
    std::filesystem::current_path(root_.path());
    one.config().postgres.data_dir = "data/one";
    one.config().postgres.socket_dir = "..";
    one.config().postgres.parameters["unix_socket_directories"] = "..";
    one.config().log.dir = ".";
    one.restart_brain();
    std::filesystem::current_path(before);
    ASSERT_DONE(one.bootstrap());
    EXPECT_TRUE(one.observe().primary());
    EXPECT_TRUE(std::filesystem::exists(root_.path() + "/data/one/PG_VERSION"));
    ASSERT_DONE(one.stop(StopMode::fast));

    const std::string tool = root_.path() + "/pg_rewind";
    one.config().postgres.bin_name["pg_rewind"] = "../../../../.." + tool;
    one.postgres().reconfigure(one.config());
    const auto rewinds = [&](const std::string& script) {
        std::ofstream(tool) << "#!/bin/sh\n" << script << "\nexit 1\n";
        ::chmod(tool.c_str(), 0755);
        const auto done =
            one.act([&](Done<void> end) { one.postgres().rewind(two.upstream(), nullptr, std::move(end)); });
        EXPECT_FALSE(done);
        return done ? ErrorCode::cancelled : done.error().code;
    };
    EXPECT_EQ(rewinds("echo 'pg_rewind: error: could not find common ancestor'"), ErrorCode::invalid);
    EXPECT_EQ(one.observe().data, DataDirectory::valid);
    EXPECT_EQ(rewinds("echo 'pg_rewind: fatal: server closed the connection unexpectedly'"),
              ErrorCode::unavailable);
    EXPECT_EQ(one.observe().data, DataDirectory::valid);
    // It says more after its announcement than is kept: it took long, or was told to be talkative.
    EXPECT_EQ(rewinds("echo 'pg_rewind: need to copy 51 MB (total source directory size is 63 MB)'\n"
                      "yes '1024/52224 kB (1%) copied' | head -n 9999"),
              ErrorCode::failed);
    const PostgresState state = one.observe();
    EXPECT_EQ(state.data, DataDirectory::incomplete);
    EXPECT_TRUE(state.half_rewound);
}

TEST_F(ReplicationTest, IsCopiedAnewWithATablespaceElsewhere) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    const std::string first = root_.path() + "/space-one", second = root_.path() + "/space-two";
    const auto identity = find_identity("");
    ASSERT_DONE(identity);
    ASSERT_DONE(make_directory(*identity, first));
    two.config().postgres.basebackup = {"--tablespace-mapping=" + first + "=" + second};
    two.postgres().reconfigure(two.config());
    ASSERT_DONE(one.bootstrap());
    one.sql("CREATE TABLESPACE elsewhere LOCATION '" + first + "'");
    ASSERT_EQ(one.sql("CREATE TABLE t (n int) TABLESPACE elsewhere; INSERT INTO t VALUES (7)"), "");
    const auto follows = [&] {
        ASSERT_DONE(two.clone(one.upstream()));
        ASSERT_DONE(two.start_standby(one.upstream()));
        EXPECT_TRUE(two.becomes([&](const PostgresState&) { return two.sql("SELECT n FROM t") == "7"; }));
        EXPECT_FALSE(std::filesystem::is_empty(second));
        ASSERT_DONE(two.stop(StopMode::fast));
    };
    follows();
    ASSERT_DONE(two.quarantine());
    EXPECT_TRUE(std::filesystem::is_empty(second));
    EXPECT_FALSE(std::filesystem::is_empty(second + ".failed"));
    follows();

    // Killed in the middle: there is no link yet that would tell what it has filled.
    ASSERT_DONE(two.quarantine());
    ASSERT_DONE(write_journal(*identity, two.data_dir(), "clone", {second}));
    std::filesystem::create_directories(second + "/PG_15_202209061/5");
    follows();
    EXPECT_EQ(one.sql("SELECT n FROM t"), "7");
}

TEST_F(ReplicationTest, NeverSharesATablespaceWithAPrimaryOnTheSameFileSystem) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two"),
        late(loop_, root_.path(), "late");
    const std::string space = root_.path() + "/space";
    ASSERT_DONE(make_directory(find_identity("").value(), space));
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(late.clone(one.upstream()));
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_TRUE(two.becomes([](const PostgresState& state) { return state.streaming(); }));

    one.sql("CREATE TABLESPACE shared LOCATION '" + space + "'");
    ASSERT_EQ(one.sql("CREATE TABLE t (n int) TABLESPACE shared; INSERT INTO t VALUES (7)"), "");
    EXPECT_TRUE(two.becomes([](const PostgresState& state) {
        return state.postmaster == Postmaster::stopped && state.data == DataDirectory::incomplete;
    }));
    EXPECT_FALSE(late.start_standby(one.upstream()));
    EXPECT_EQ(late.observe().data, DataDirectory::incomplete);

    ASSERT_DONE(two.quarantine());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    EXPECT_EQ(two.sql("SELECT n FROM t"), "7");
    EXPECT_EQ(one.sql("SELECT n FROM t"), "7");
    const std::string own = two.sql("SELECT max(pg_tablespace_location(oid)) FROM pg_tablespace");
    ASSERT_TRUE(own.starts_with(two.data_dir())) << own;

    // As if its volume were not mounted.
    ASSERT_DONE(two.stop(StopMode::fast));
    std::filesystem::rename(own, own + ".elsewhere");
    EXPECT_FALSE(two.start_standby(one.upstream()));
    EXPECT_TRUE(two.observe().troubles["volumes"].contains(own));
}

TEST_F(ReplicationTest, CreatesNoDataWhereAVolumeIsNotMounted) {
    Member one(loop_, root_.path(), "one");
    const std::string record = one.data_dir() + ".pgherd-volume";
    std::ofstream(record).flush();
    EXPECT_TRUE(one.observe().troubles["volumes"].contains(record));
    EXPECT_FALSE(one.bootstrap());
    EXPECT_FALSE(exists(one.data_dir()));
    std::filesystem::remove(record);
    EXPECT_FALSE(one.observe().troubles.contains("volumes"));
}

TEST_F(ReplicationTest, GivesUpAnOldCopyForSpaceOnlyIfTheSourceHasItsCommits) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    const std::string old_copy = two.data_dir() + ".failed", tool = root_.path() + "/copy";
    const auto move_aside = [&] {
        ASSERT_DONE(two.stop(StopMode::fast));
        ASSERT_DONE(two.quarantine());
    };
    const auto copy_with = [&](std::vector<ReplicaMethod> methods) {
        two.config().postgres.create_replica_methods = std::move(methods);
        two.postgres().reconfigure(two.config());
        return two.clone(one.upstream());
    };
    std::ofstream(tool) << "echo 'write: No space left on device'; echo 'giving up'; exit 1\n";
    const ReplicaMethod lacks_space{.name = "full", .command = "/bin/sh " + tool};
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(copy_with({}));
    ASSERT_DONE(two.start_standby(one.upstream()));
    move_aside();
    EXPECT_FALSE(copy_with({lacks_space}));
    EXPECT_FALSE(exists(old_copy));

    ASSERT_DONE(copy_with({}));
    EXPECT_FALSE(two.observe().troubles.contains("clone"));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_DONE(two.promote());
    ASSERT_EQ(two.sql("CREATE TABLE only_here ()"), "");
    move_aside();
    EXPECT_FALSE(copy_with({lacks_space}));
    EXPECT_TRUE(exists(old_copy + "/PG_VERSION"));
    const std::string trouble = two.observe().troubles["clone"];
    EXPECT_TRUE(trouble.contains(old_copy) && trouble.contains("No space left")) << trouble;

    // Nor does the next old copy replace it.
    ASSERT_DONE(copy_with({}));
    move_aside();
    EXPECT_TRUE(exists(old_copy + "-1/PG_VERSION"));
}

TEST_F(ReplicationTest, RestartsInTheRoleThatSomebodyHasGivenItByHand) {
    Member one(loop_, root_.path(), "one");
    const auto restart = [&](Done<void> done) { one.postgres().restart(20s, std::move(done)); };
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(one.stop(StopMode::fast));
    std::ofstream(one.data_dir() + "/standby.signal") << "made by hand";
    ASSERT_DONE(one.arm());
    ASSERT_DONE(one.act(restart));
    ASSERT_EQ(one.sql("SELECT pg_is_in_recovery()"), "t");
    ASSERT_EQ(one.sql("SELECT pg_promote()"), "t");
    ASSERT_DONE(one.act(restart));
    EXPECT_EQ(one.sql("SELECT pg_is_in_recovery()"), "f");
}

// The fence is sent while the promotion is asking the guard for its deadline.
TEST_F(ReplicationTest, DoesNotRestoreADeadlineThatAFenceHasRemoved) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_DONE(two.arm());
    EXPECT_FALSE(two.act([&](Done<void> done) {
        two.postgres().promote({}, std::move(done));
        two.postgres().arm(boottime_now(), [](Status) {});
    }));
    EXPECT_TRUE(two.observe().standby());
}

// A promotion that is under way takes its number when it ends, so what stands for the numbers before it
// has to stay.
TEST_F(ReplicationTest, DoesNotKnowTheOutcomeOfAPromotionThatFallsSilent) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    two.config().postgres.pg_ctl_timeout = 2s;
    two.postgres().reconfigure(two.config());
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return now.standby() && now.streaming(); }));
    ASSERT_EQ(two.processes("startup").size(), 1u);
    ::kill(two.processes("startup").front(), SIGSTOP);
    ASSERT_DONE(two.arm());
    std::optional<Status> promoted;
    two.postgres().promote(Timeline{5}, [&](Status done) { promoted = std::move(done); });
    const std::string stand_in = two.data_dir() + "/pg_wal/00000004.history";
    ASSERT_TRUE(loop_.run_until([&] { return std::filesystem::exists(stand_in); }, 5s));
    for (const pid_t pid : two.processes("postgres postgres")) ::kill(pid, SIGSTOP);
    ASSERT_TRUE(loop_.run_until([&] { return promoted.has_value(); }, 10s));
    ASSERT_FALSE(*promoted);
    EXPECT_TRUE(promoted->error().maybe_done()) << promoted->error().message;
    EXPECT_TRUE(std::filesystem::exists(stand_in));

    for (const pid_t pid : two.server_processes()) ::kill(pid, SIGCONT);
    EXPECT_TRUE(
        two.becomes([](const PostgresState& now) { return now.primary() && now.timeline.value == 5; }));
}

// It answers as soon as it is consistent, with a position that is too low for as long as the rest takes.
TEST_F(ReplicationTest, KnowsWhenARestartedStandbyHasReadAllItsOwnWal) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return now.streaming() && !now.reads_own_wal; }));
    one.sql("CREATE TABLE t (n int)");
    // The end of a record. The primary's own position can be in the middle of one that goes on with the next
    // page.
    const Lsn committed = parse_lsn(one.sql("SELECT pg_logical_emit_message(true, '', '')")).value();
    ASSERT_TRUE(two.becomes([&](const PostgresState& now) { return now.received >= committed; }));
    ::kill(two.postmaster(), SIGKILL);
    ASSERT_TRUE(loop_.run_until([&] { return two.seen(PostgresEvent::postmaster_died); }, 10s));

    auto& parameters = two.instance().dynamic.parameters;
    parameters["recovery_min_apply_delay"] = "1h";
    two.postgres().configure(two.instance());
    ASSERT_DONE(two.start_standby({}));
    const PostgresState reading = two.observe();
    EXPECT_TRUE(reading.reads_own_wal);
    EXPECT_LT(reading.position, committed);

    parameters["recovery_min_apply_delay"] = "0";
    two.postgres().configure(two.instance());
    ASSERT_DONE(two.reload());
    EXPECT_TRUE(two.becomes([&](const PostgresState& now) { return !now.reads_own_wal; }));
    EXPECT_GE(two.observe().position, committed);
}

// All of it happens in one WAL file, whose parts on former timelines PostgreSQL renames for the archive.
TEST_F(ReplicationTest, TakesAStandbyBackThatWasAwayForTwoPromotions) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    one.instance().dynamic.parameters = {{"archive_mode", "on"}, {"archive_command", "/bin/true"}};
    one.postgres().configure(one.instance());
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return now.streaming(); }));
    ASSERT_DONE(two.stop(StopMode::fast));
    for (int promotion = 1; promotion <= 2; ++promotion) {
        one.sql("CREATE TABLE t" + std::to_string(promotion) + " (n int)");
        one.events().clear();
        ::kill(one.postmaster(), SIGKILL);
        ASSERT_TRUE(loop_.run_until([&] { return one.seen(PostgresEvent::postmaster_died); }, 10s));
        ASSERT_DONE(one.start_standby({}));
        ASSERT_DONE(one.promote());
        ASSERT_DONE(one.checkpoint(false));
    }
    ASSERT_DONE(two.start_standby(one.upstream()));
    EXPECT_TRUE(
        two.becomes([](const PostgresState& now) { return now.streaming() && now.timeline.value == 3; }));
}

}  // namespace
}  // namespace pgherd::postgres
