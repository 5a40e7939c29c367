// What holds up a real server: its replay, its logins and its stop.
#include <array>
#include <filesystem>
#include <thread>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/files.h"
#include "postgres/config/recovery_commands.h"
#include "postgres/host/server_processes.h"
#include "postgres/instance/tests/member.h"
#include "postgres/server/unarchived_wal.h"

namespace pgherd::postgres {
namespace {

using namespace std::chrono_literals;
using testing::Member;

class HindranceTest : public testing::MembersTest {
  protected:
    static void set(Member& member, const std::string& name, const std::string& value) {
        member.instance().dynamic.parameters[name] = value;
        member.postgres().configure(member.instance());
    }
    static void begin_streaming(Member& primary, Member& standby) {
        ASSERT_DONE(primary.bootstrap());
        ASSERT_DONE(standby.clone(primary.upstream()));
        ASSERT_DONE(standby.start_standby(primary.upstream()));
        ASSERT_TRUE(standby.becomes([](const PostgresState& now) { return now.streaming(); }));
    }
    static ::testing::AssertionResult is_held_by(Member& standby, std::optional<ReplayObstacle> obstacle) {
        PostgresState last;
        const bool is_held = standby.becomes([&](const PostgresState& now) {
            last = now;
            return now.standby() && now.replay_held == obstacle && (obstacle || now.replayed >= now.received);
        });
        if (is_held) return ::testing::AssertionSuccess();
        const AgentConfig& config = standby.config();
        return ::testing::AssertionFailure() << fmt::format(
                   "obstacle {}, received {}, replayed {}\n{}",
                   last.replay_held ? static_cast<int>(*last.replay_held) : -1, to_string(last.received),
                   to_string(last.replayed),
                   read_file(fmt::format("{}/postgresql-{}.log", config.log.dir, config.name.text()))
                       .value_or(""));
    }
    static Status hurry(Member& standby) {
        return standby.act([&](Done<void> done) { standby.postgres().hurry_replay(std::move(done)); });
    }
    static Status restart(Member& member) { return member.restart(20s); }
    // A program of PostgreSQL, connected as the superuser.
    std::unique_ptr<Program> client(Member& server, const std::string& name, std::vector<std::string> words) {
        words.insert(words.begin(), {"/usr/bin/env", name, "-d",
                                     fmt::format("host=127.0.0.1 port={} user=postgres password=super-s3cret "
                                                 "dbname=postgres",
                                                 server.config().postgres.port)});
        return std::make_unique<Program>(std::move(words), root_.path() + "/clients.log");
    }
    static bool says(Member& server, const std::string& question, const std::string& answer) {
        return server.becomes([&](const PostgresState&) { return server.sql(question) == answer; });
    }
};

TEST_F(HindranceTest, TellsWhyReplayStandsStillAndEndsIt) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    set(two, "max_standby_streaming_delay", "-1");
    ASSERT_NO_FATAL_FAILURE(begin_streaming(one, two));
    one.sql("CREATE TABLE t (n int)");
    ASSERT_TRUE(says(two, "SELECT count(*) FROM t", "0"));

    const std::string sleepers = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
    const auto bystander = client(two, "psql", {"-c", "SELECT pg_sleep(60)"});
    const auto reader = client(two, "psql", {"-c", "SELECT count(*) FROM t; SELECT pg_sleep(60)"});
    ASSERT_TRUE(says(two, sleepers, "2"));
    one.sql("BEGIN; LOCK t; COMMIT; INSERT INTO t VALUES (1)");
    ASSERT_TRUE(is_held_by(two, ReplayObstacle::readers));
    ASSERT_DONE(hurry(two));
    EXPECT_EQ(two.sql("SELECT count(*) FROM t"), "1");
    EXPECT_EQ(two.sql(sleepers), "1");

    two.sql("SELECT pg_wal_replay_pause()");
    one.sql("INSERT INTO t VALUES (2)");
    ASSERT_TRUE(is_held_by(two, ReplayObstacle::paused));
    ASSERT_DONE(hurry(two));
    EXPECT_EQ(two.sql("SELECT count(*) FROM t"), "2");

    ::kill(two.processes("startup").at(0), SIGSTOP);
    one.sql("INSERT INTO t VALUES (3)");
    ASSERT_TRUE(is_held_by(two, ReplayObstacle::unknown));
    ASSERT_DONE(restart(two));
    ASSERT_TRUE(says(two, "SELECT count(*) FROM t", "3"));

    set(one, "max_connections", "150");
    ASSERT_DONE(restart(one));
    ASSERT_TRUE(is_held_by(two, ReplayObstacle::low_limits));
    EXPECT_FALSE(hurry(two));
    ASSERT_DONE(two.follow({}));
    ASSERT_DONE(restart(two));
    EXPECT_EQ(two.sql("SHOW max_connections"), "150");
}

TEST_F(HindranceTest, AwaitsALowerLimitUntilItHasReplayedIt) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_NO_FATAL_FAILURE(begin_streaming(one, two));
    const auto awaits = [&](const std::vector<std::string>& limits) {
        return two.becomes([&](const PostgresState& now) {
            return now.pending_restart.contains("max_connections") && now.awaited_limits == limits;
        });
    };
    two.sql("SELECT pg_wal_replay_pause()");
    for (Member* member : {&one, &two}) set(*member, "max_connections", "30");
    ASSERT_DONE(two.reload());
    ASSERT_DONE(restart(one));
    EXPECT_TRUE(awaits({"max_connections"}));

    two.sql("SELECT pg_wal_replay_resume()");
    ASSERT_TRUE(awaits({}));
    ASSERT_DONE(restart(two));
    EXPECT_EQ(two.sql("SHOW max_connections"), "30");
}

TEST_F(HindranceTest, LeavesItsUpstreamAndKeepsItsDelayUntilItIsPromoted) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    set(two, "recovery_min_apply_delay", "1h");
    ASSERT_NO_FATAL_FAILURE(begin_streaming(one, two));
    two.sql("ALTER SYSTEM SET restore_command = 'sleep 300'");
    one.sql("CREATE TABLE t (n int)");
    ASSERT_TRUE(is_held_by(two, ReplayObstacle::delay));
    ASSERT_DONE(two.follow({}));
    EXPECT_EQ(two.sql("SELECT count(*) FROM pg_stat_wal_receiver"), "0");
    EXPECT_EQ(two.sql("SELECT to_regclass('t') IS NULL"), "t");
    ASSERT_DONE(two.promote());
    EXPECT_EQ(two.sql("SELECT count(*) FROM t"), "0");
}

TEST_F(HindranceTest, WakesAStandbyWhoseReceiverEndsAsItsPromotionBegins) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    set(two, "wal_retrieve_retry_interval", "10min");
    ASSERT_NO_FATAL_FAILURE(begin_streaming(one, two));
    const auto end_receiver = [&] {
        const pid_t receiver = two.processes("walreceiver").at(0);
        ::kill(receiver, SIGTERM);
        return two.becomes([&](const PostgresState&) { return run_state(receiver) == 0; });
    };
    // PostgreSQL sleeps only from the second failure on.
    ASSERT_TRUE(end_receiver());
    ASSERT_TRUE(says(two, "SELECT status FROM pg_stat_wal_receiver", "streaming"));
    const pid_t startup = two.processes("startup").at(0);
    ::kill(startup, SIGSTOP);
    ASSERT_TRUE(end_receiver());
    // It goes on when both have happened, so that one wake-up stands for the two.
    const std::jthread go_on([startup](const std::stop_token& over) {
        const auto was_told = [&] {
            const std::string status = testing::content(fmt::format("/proc/{}/status", startup));
            const auto pending = std::stoull(status.substr(status.find("ShdPnd:") + 7), nullptr, 16);
            return (pending >> (SIGUSR2 - 1) & 1) != 0;
        };
        while (!over.stop_requested() && !was_told()) std::this_thread::sleep_for(1ms);
        ::kill(startup, SIGCONT);
    });
    ASSERT_DONE(two.promote());
}

TEST_F(HindranceTest, FinishesALongPromotionFromASlowArchiveAndItsCheckpoint) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    set(one, "wal_keep_size", "1GB");
    set(two, "archive_cleanup_command", "sleep 300");
    two.config().postgres.pg_ctl_timeout = 3s;
    two.postgres().reconfigure(two.config());
    ASSERT_NO_FATAL_FAILURE(begin_streaming(one, two));
    one.sql("CREATE TABLE t (n int); CHECKPOINT");
    one.sql("INSERT INTO t VALUES (0)");
    ASSERT_TRUE(says(two, "SELECT count(*) FROM t", "1"));
    const auto restartpoint = client(two, "psql", {"-c", "CHECKPOINT"});
    ASSERT_TRUE(says(two, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'CheckpointDone'", "1"));
    ASSERT_DONE(two.follow({}));
    for (int i = 1; i < 10; ++i) one.sql("INSERT INTO t VALUES (1); SELECT pg_switch_wal()");
    one.sql("SELECT pg_logical_emit_message(true, '', '')");

    set(two, "restore_command", fmt::format("cp {}/pg_wal/%f %p && sleep 0.4", one.data_dir()));
    ASSERT_DONE(two.reload());
    ASSERT_TRUE(
        two.becomes([&](const PostgresState&) { return two.sql("SELECT count(*) > 1 FROM t") == "t"; }));
    ASSERT_DONE(two.promote());
    EXPECT_EQ(two.sql("SELECT count(*) FROM t"), "10");
    ASSERT_DONE(two.checkpoint(false));
}

TEST_F(HindranceTest, TellsWhatAClientGetsAndStopsAPostmasterThatHangs) {
    Member one(loop_, root_.path(), "one");
    set(one, "max_connections", "25");
    set(one, "superuser_reserved_connections", "22");
    set(one, "restart_after_crash", "on");
    ASSERT_DONE(one.bootstrap());
    const auto gets = [&](Logins logins) {
        return one.becomes([&](const PostgresState& now) { return now.primary() && now.logins == logins; });
    };
    ASSERT_TRUE(gets(Logins::accepted));
    {
        const auto first = client(one, "psql", {"-c", "SELECT pg_sleep(2)"});
        const auto second = client(one, "psql", {"-c", "SELECT pg_sleep(2)"});
        EXPECT_TRUE(gets(Logins::used_up));
        ASSERT_TRUE(gets(Logins::accepted));
    }
    // The recovery from a crash begins only when all processes have ended.
    const pid_t writer = one.processes("walwriter").at(0);
    ::kill(writer, SIGSTOP);
    ::kill(one.processes("checkpointer").at(0), SIGKILL);
    EXPECT_TRUE(one.becomes([](const PostgresState& now) { return now.logins == Logins::refused; }));
    ::kill(writer, SIGCONT);
    ASSERT_TRUE(gets(Logins::accepted));

    const pid_t postmaster = one.postmaster();
    ::kill(postmaster, SIGSTOP);
    one.observe();
    loop_.run_until([] { return false; }, 300ms);
    ::kill(postmaster, SIGCONT);
    EXPECT_FALSE(
        one.becomes([](const PostgresState& now) { return now.logins != Logins::accepted; }, 2500ms));

    ::kill(postmaster, SIGSTOP);
    ASSERT_TRUE(gets(Logins::unanswered));
    for (const pid_t process : one.server_processes()) ::kill(process, SIGSTOP);
    ASSERT_DONE(one.stop(StopMode::fast, 1h));
    EXPECT_TRUE(one.observe().control.value().clean_shutdown());
}

TEST_F(HindranceTest, DiscardsAnAnswerThatArrivesAfterThePostmasterHasDied) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_NO_FATAL_FAILURE(begin_streaming(one, two));
    ASSERT_TRUE(one.becomes([](const PostgresState& now) { return now.replication.size() == 1; }));
    one.sql("CREATE TABLE t ()");  // invalidates the cached answer
    const pid_t postmaster = one.postmaster(), sender = one.processes("walsender").at(0);
    const auto sessions = one.processes("[local]");
    ASSERT_FALSE(sessions.empty());

    // A busy machine runs the WAL sender first, the agent's session next, and the guard last.
    one.guard().kill(SIGSTOP);
    for (const pid_t session : sessions) ::kill(session, SIGSTOP);
    const auto state = one.get<PostgresState>([&](Done<PostgresState> done) {
        one.postgres().observe(boottime_now() + 20s, std::move(done));
        loop_.run_until([] { return false; }, 200ms);
        ::kill(postmaster, SIGKILL);
        EXPECT_TRUE(loop_.run_until([&] { return !testing::alive(sender); }, 10s));
        for (const pid_t session : sessions) ::kill(session, SIGCONT);
    });
    one.guard().kill(SIGCONT);
    ASSERT_DONE(state);
    EXPECT_FALSE(state->primary()) << "with " << state->replication.size() << " standbys";
}

TEST_F(HindranceTest, SettingsAreUnreadUntilThePostmasterHasHandledTheReload) {
    Member one(loop_, root_.path(), "one");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(one.reload());  // checks pg_hba.conf, which needs a new session
    ASSERT_TRUE(one.becomes([](const PostgresState& now) { return now.primary() && now.settings_read; }));

    // No process of the server runs, as on a busy machine, so its repeated answer is cached.
    const pid_t postmaster = one.postmaster();
    const std::array idle{postmaster, one.processes("walwriter").at(0), one.processes("checkpointer").at(0)};
    for (const pid_t process : idle) ::kill(process, SIGSTOP);
    set(one, "wal_buffers", "6MB");
    for (int round = 0; round < 3; ++round) one.observe();
    EXPECT_TRUE(one.reload());
    EXPECT_FALSE(one.observe().settings_read);

    for (const pid_t process : idle) ::kill(process, SIGCONT);
    ASSERT_TRUE(one.becomes([](const PostgresState& now) { return now.settings_read; }));
    EXPECT_TRUE(one.observe().pending_restart.contains("wal_buffers"));
}

TEST_F(HindranceTest, AServerThatDoesNotAnswerHasNotConfirmedItsSettings) {
    Member one(loop_, root_.path(), "one");
    ASSERT_DONE(one.bootstrap());
    ASSERT_TRUE(one.becomes([](const PostgresState& now) { return now.primary() && now.settings_read; }));

    const auto sessions = one.processes("[local]");
    for (const pid_t session : sessions) ::kill(session, SIGSTOP);
    const auto state = one.get<PostgresState>(
        [&](Done<PostgresState> done) { one.postgres().observe(boottime_now() + 200ms, std::move(done)); });
    for (const pid_t session : sessions) ::kill(session, SIGCONT);
    ASSERT_DONE(state);
    ASSERT_FALSE(state->in_recovery.has_value());
    EXPECT_FALSE(state->settings_read);
}

TEST_F(HindranceTest, StopsBesideSilentReceiversAndArchivesWhatRemains) {
    Member one(loop_, root_.path(), "one");
    const std::string archive = root_.path() + "/archive";
    ASSERT_DONE(make_directory(find_identity("").value(), archive));
    set(one, "wal_level", "logical");
    set(one, "wal_sender_timeout", "0");
    set(one, "archive_mode", "on");
    set(one, "archive_command", fmt::format("cp %p {}/%f", archive));
    ASSERT_DONE(one.bootstrap());
    one.sql("SELECT pg_create_logical_replication_slot('feed', 'test_decoding')");
    const auto consumer = client(one, "pg_recvlogical", {"-S", "feed", "--start", "-f", "/dev/null"});
    ASSERT_TRUE(says(one, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", "1"));
    consumer->pause();
    const std::string file =
        one.sql("CREATE TABLE t AS SELECT 1; SELECT pg_walfile_name(pg_current_wal_insert_lsn())");
    ASSERT_DONE(one.stop(StopMode::fast, 1h));
    const ControlData control = one.observe().control.value();
    EXPECT_EQ(control.state, ControlState::shut_down);
    EXPECT_TRUE(std::filesystem::exists(archive + "/" + file));

    const std::string last =
        fmt::format("{:08X}{:016X}", control.timeline.value, control.checkpoint.value >> 24);
    EXPECT_FALSE(std::filesystem::exists(archive + "/" + last));
    ASSERT_DONE(one.act([&](Done<void> done) { one.postgres().archive_remaining_wal(std::move(done)); }));
    EXPECT_TRUE(testing::content(archive + "/" + last) ==
                testing::content(one.data_dir() + "/pg_wal/" + last));
}

TEST(RecoveryCommands, GetTheirPrefixOnceAndOtherSettingsNone) {
    const std::string altered =
        "work_mem = '1MB'\nrestore_command = 'cp ''a'' %p'\nrecovery_end_command = ''\n";
    const std::string prefixed = with_interruptible_commands(altered);
    EXPECT_EQ(prefixed,
              fmt::format("work_mem = '1MB'\nrestore_command = '{}cp ''a'' %p'\nrecovery_end_command = ''\n",
                          interruptible_prefix("restore_command", "cp")));
    EXPECT_NE(prefixed, altered);
    EXPECT_EQ(with_interruptible_commands(prefixed), prefixed);
}

TEST(UnarchivedWal, FillsInArchiveCommandAsPostgresqlDoes) {
    EXPECT_EQ(archive_command_for("cp %p a/%f.%%p %x%", "/d", "N"), "cp /d/N a/N.%p %x%");
}

}  // namespace
}  // namespace pgherd::postgres
