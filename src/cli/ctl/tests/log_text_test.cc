// The lines of logs, and the files that they come from.
#include "cli/ctl/log_text.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "cli/ctl/log_readers.h"
#include "lib/base/testing/temp_dir.h"

namespace pgherd::ctl {
namespace {

TEST(LogText, TheTimeIsFoundInTheFormsOfAllWriters) {
    const WallTime time = parse_iso("2026-01-02T03:04:05.678Z").value();
    for (const char* line :
         {"2026-01-02T03:04:05.678Z [a] x", "2026-01-02 03:04:05.678 UTC [7] LOG:  x",
          "2026-01-02 06:04:05.678 +03 [7] LOG:  x", R"({"timestamp":"2026-01-02 03:04:05.678 GMT"})"})
        EXPECT_EQ(time_in(line), time) << line;
    for (const char* line : {"", "2026-01-02", "\tand a < timestamp with time zone '2026-01-02 03:04:05'"})
        EXPECT_FALSE(time_in(line)) << line;
}

TEST(LogText, TheAgentIsToldFromPostgres) {
    EXPECT_TRUE(is_written_by_pgherd("2026-01-02 03:04:05.678 UTC [db1] ERROR start: no"));
    EXPECT_FALSE(is_written_by_pgherd("2026-01-02 03:04:05.678 UTC [71] ERROR:  no"));
    EXPECT_FALSE(is_written_by_pgherd("\tfrom t"));
}

TEST(LogText, OnlyNewLinesFollowEvenIfTheyRepeatOldOnes) {
    EXPECT_EQ(lines_after({"a", "b", "b"}, {"b", "b", "b", "c"}), (Lines{"b", "c"}));
    EXPECT_EQ(lines_after({"a"}, {"a"}), Lines{});
    EXPECT_EQ(lines_after({"a"}, {"b"}), Lines{"b"});
}

TEST(LogText, AStatementCannotSteerTheTerminal) {
    EXPECT_EQ(printable("\tä\033[2J\r"), "\tä?[2J?");
}

TEST(LogFile, IsFollowedInWholeLinesThroughRotationAndTruncation) {
    const TempDir directory;
    const std::string path = directory.file("a.log");
    std::ofstream(path) << "1\n" << std::string(100000, '2') << "\n3\nfo";
    const ReadLines read = file_reader([&] { return std::string(path); }, 2);
    EXPECT_EQ(read(), (Lines{std::string(100000, '2'), "3"}));
    std::ofstream(path, std::ios::app) << "ur\n";
    std::filesystem::rename(path, path + ".1");
    std::ofstream(path) << "five\n";
    EXPECT_EQ(read(), (Lines{"four", "five"}));
    std::ofstream(path) << "6\n";
    EXPECT_EQ(read(), Lines{"6"});
}

}  // namespace
}  // namespace pgherd::ctl
