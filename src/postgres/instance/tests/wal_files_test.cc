// The WAL files of a standby with a real PostgreSQL, at the end of a timeline.
#include "postgres/wal/wal_files.h"

#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "postgres/instance/tests/member.h"

namespace pgherd::postgres {
namespace {

using testing::Member;

// The standby was on its way to timeline 2, whose leader has died.
class InterruptedTimelineSwitch : public testing::MembersTest {
  protected:
    // Afterwards `standby` is stopped, with all WAL of timeline 1 and the history file of timeline 2.
    void prepare(Member& first, Member& standby) {
        ASSERT_DONE(standby.start_standby(first.upstream()));
        first.sql("CREATE TABLE t AS SELECT generate_series(1, 1000) AS n");
        file_ = first.sql("SELECT pg_walfile_name(pg_current_wal_lsn())");
        ASSERT_TRUE(standby.becomes([](const PostgresState& now) { return now.streaming(); }));
        ASSERT_DONE(first.stop(StopMode::fast));
        const Lsn last = first.observe().control.value().checkpoint;
        ASSERT_TRUE(standby.becomes([&](const PostgresState& now) { return now.replayed > last; }));
        const Lsn end = standby.observe().replayed;
        ASSERT_DONE(standby.stop(StopMode::immediate));
        std::ofstream(standby.data_dir() + "/pg_wal/00000002.history")
            << fmt::format("1\t{}\tno recovery target specified\n", to_string(end));
    }
    void receive_one_page(Member& standby) const {
        const std::string wal = standby.data_dir() + "/pg_wal/", torn = wal + "00000002" + file_.substr(8);
        std::string bytes = testing::content(wal + file_);
        std::fill(bytes.begin() + 8192, bytes.end(), '\0');
        std::ofstream(torn + ".new") << bytes;
        std::filesystem::permissions(torn + ".new", std::filesystem::perms::all);
        std::filesystem::rename(torn + ".new", torn);
    }
    static bool gets_all_rows(Member& member) {
        return member.becomes([&](const PostgresState& now) {
            return !now.reads_own_wal && member.sql("SELECT count(*) FROM t") == "1000";
        });
    }

    std::string file_;  // the last one of timeline 1
};

TEST_F(InterruptedTimelineSwitch, HidesNoWalFromAStartOrAPromotion) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_NO_FATAL_FAILURE(prepare(one, two));
    receive_one_page(two);
    ASSERT_DONE(two.start_standby({}));
    EXPECT_TRUE(gets_all_rows(two));
    receive_one_page(two);
    ASSERT_DONE(two.promote(Timeline{3}));
    EXPECT_TRUE(gets_all_rows(two));
}

TEST_F(InterruptedTimelineSwitch, DoesNotKeepAnotherStandbyFromFollowing) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two"),
        late(loop_, root_.path(), "late");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(late.clone(one.upstream()));
    ASSERT_NO_FATAL_FAILURE(prepare(one, two));
    ASSERT_DONE(two.start_standby({}));
    ASSERT_TRUE(gets_all_rows(two));
    ASSERT_DONE(two.promote(Timeline{3}));
    ASSERT_DONE(two.checkpoint(false));
    ASSERT_DONE(late.start_standby(two.upstream()));
    EXPECT_TRUE(gets_all_rows(late));
}

using SpareWal = testing::MembersTest;

TEST_F(SpareWal, IsOutOfTheWayOfAPromotionAndGoneAfterIt) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    // Replay is paused, so the last files hold commits that only the promotion replays.
    ASSERT_TRUE(two.becomes([](const PostgresState& now) { return now.streaming(); }));
    two.sql("SELECT pg_wal_replay_pause()");
    one.sql("CREATE TABLE t (n int)");
    for (int file = 0; file < 4; ++file) one.sql("SELECT pg_switch_wal(); INSERT INTO t VALUES (1)");
    const std::string last = one.sql("SELECT pg_walfile_name(pg_current_wal_lsn())");
    const std::string end = one.sql("SELECT pg_current_wal_lsn()");
    ASSERT_TRUE(two.becomes([&](const PostgresState&) {
        return two.sql(fmt::format("SELECT pg_last_wal_receive_lsn() >= '{}'", end)) == "t";
    }));
    ASSERT_DONE(one.stop(StopMode::immediate));

    const std::string wal = two.data_dir() + "/pg_wal/";
    const auto later = [&](int files) {
        return fmt::format("{}{:08X}", last.substr(0, 16), std::stoi(last.substr(16), nullptr, 16) + files);
    };
    for (int files = 1; files <= 5; ++files) {
        std::filesystem::copy_file(wal + last, wal + later(files));
        std::filesystem::permissions(wal + later(files), std::filesystem::perms::all);
    }
    EXPECT_EQ(spare_wal_files(two.data_dir()), (std::vector{later(5), later(4), later(3)}));

    ASSERT_DONE(two.promote(Timeline{2}));
    EXPECT_EQ(two.sql("SELECT count(*) FROM t"), "4");
    const auto files_like = [&](std::string_view pattern) {
        return two.sql(fmt::format("SELECT count(*) FROM pg_ls_waldir() WHERE name LIKE '{}'", pattern));
    };
    EXPECT_TRUE(two.becomes([&](const PostgresState&) { return files_like("xlogtemp.spare%") == "0"; }));
    EXPECT_EQ(files_like("00000002________________"), "3") << "PostgreSQL has seen, and reused, only two";
}

TEST_F(SpareWal, OfAnEarlierTimelineIsNotLeftForTheArchiver) {
    Member one(loop_, root_.path(), "one"), two(loop_, root_.path(), "two"),
        three(loop_, root_.path(), "three");
    ASSERT_DONE(one.bootstrap());
    ASSERT_DONE(two.clone(one.upstream()));
    ASSERT_DONE(two.start_standby(one.upstream()));
    ASSERT_DONE(two.promote(Timeline{2}));
    ASSERT_DONE(three.clone(two.upstream()));
    ASSERT_DONE(three.start_standby(two.upstream()));
    ASSERT_TRUE(three.becomes([](const PostgresState& now) { return now.streaming(); }));

    const std::string wal = three.data_dir() + "/pg_wal/";
    const std::string current = two.sql("SELECT pg_walfile_name(pg_current_wal_lsn())");
    const std::string preallocated = "00000001" + current.substr(8), damaged = "000000010000000000000001";
    for (const std::string& name : {preallocated, damaged})
        std::ofstream(wal + name) << std::string(std::filesystem::file_size(wal + current), '\0');
    std::ofstream(wal + "archive_status/" + damaged + ".done").close();

    ASSERT_DONE(three.promote(Timeline{3}));
    EXPECT_FALSE(std::filesystem::exists(wal + preallocated));
    EXPECT_TRUE(std::filesystem::exists(wal + damaged));
}

}  // namespace
}  // namespace pgherd::postgres
