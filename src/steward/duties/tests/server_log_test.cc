#include "steward/duties/server_log.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/text.h"
#include "steward/duties/server_log_line.h"

namespace pgherd::steward {
namespace {

namespace fs = std::filesystem;

// A data directory, and stewards that follow its log one after the other.
class ServerLog : public ::testing::Test {
  protected:
    ServerLog() {
        fs::create_directories(data_ / "log");
        restart();
    }
    ~ServerLog() override { fs::remove_all(directory_); }
    static fs::path make_directory() {
        std::string name = fs::temp_directory_path() / "server-log-XXXXXX";
        return ::mkdtemp(name.data());
    }

    // Files get the times of their last change in the order of these calls.
    void write(const std::string& file, const std::string& text, std::ios::openmode mode = std::ios::app) {
        std::ofstream(data_ / "log" / file, mode) << text;
        fs::last_write_time(data_ / "log" / file,
                            fs::file_time_type::clock::now() + std::chrono::seconds(++time_));
    }
    void log_into(const std::string& file) {
        write(file, "");
        std::ofstream(data_ / "current_logfiles") << "stderr log/" << file << "\n";
    }
    void restart() {
        reader_.emplace(data_, directory_ / "steward" / "place", care::best_log_file);
        room_ = 1'000'000;
    }
    // What is handed over until nothing is left.
    std::string read() {
        std::vector<std::string> texts;
        while (true) {
            const auto progress = reader_->read([&](const care::ServerLogEvent& event) {
                if (room_ == 0) return false;
                --room_;
                texts.push_back(event.text.substr(0, 20));
                return true;
            });
            if (!progress) return progress.error().message;
            if (progress->blocked) texts.emplace_back("blocked");
            if (progress->blocked || !progress->more) return join(texts, " ");
        }
    }

    fs::path directory_ = make_directory();
    fs::path data_ = directory_ / "data";
    std::optional<ServerLogReader> reader_;
    int room_ = 0;
    int time_ = 0;
};

TEST_F(ServerLog, IsNotThereWithoutACollector) {
    EXPECT_EQ(read(), "");
    log_into("a.log");
    write("a.log", "one\n");
    EXPECT_EQ(read(), "one");
}

TEST_F(ServerLog, IsReadOnceOverRestartsAndRotations) {
    log_into("pg-01.log");
    write("pg-01.log", "one\ntwo\nthr");
    EXPECT_EQ(read(), "one two");
    write("pg-01.log", "ee\n");
    restart();
    EXPECT_EQ(read(), "three");
    write("pg-01.log", "four\n");
    log_into("pg-02.log");
    write("pg-02.log", "five\n");
    EXPECT_EQ(read(), "four five");
    restart();
    EXPECT_EQ(read(), "");
}

TEST_F(ServerLog, IsReadFromAllFilesThatWereWrittenMeanwhile) {
    write("pg-Fri.log", "long ago\n");
    log_into("pg-Sat.log");
    write("pg-Sat.log", "one\n");
    EXPECT_EQ(read(), "one");
    write("pg-Sat.log", "two\n");
    write("pg-Sun.log", "three\n");
    write("another.log", "not ours\n");
    write("pg-Mon.log", "four\n");
    log_into("pg-Tue.log");
    write("pg-Tue.log", "five\n");
    restart();
    EXPECT_EQ(read(), "two three four five");
}

TEST_F(ServerLog, MayBeginAgainUnderTheSameName) {
    log_into("pg.log");
    write("pg.log", "first one\nfirst two\n");
    EXPECT_EQ(read(), "first one first two");
    write("pg.log", "second\n", std::ios::trunc);
    EXPECT_EQ(read(), "second");
    restart();
    write("pg.log", "third time it is longer\n", std::ios::trunc);
    EXPECT_EQ(read(), "third time it is lon") << "the place belongs to another file";
}

TEST_F(ServerLog, LosesNothingWhenNobodyTakesIt) {
    log_into("pg.log");
    write("pg.log", "one\ntwo\nthree\n");
    room_ = 1;
    EXPECT_EQ(read(), "one blocked");
    restart();
    EXPECT_EQ(read(), "two three");
}

TEST_F(ServerLog, LeavesOutWhatCameWithACopyOfAnotherMember) {
    log_into("pg.log");
    write("pg.log", "mine\n");
    EXPECT_EQ(read(), "mine");
    fs::rename(data_, directory_ / "aside");
    fs::create_directories(data_ / "log");
    write("pg.log",
          "2026-12-18 10:00:00.000 UTC [7] LOG:  theirs\n2026-12-18 11:00:00.000 UTC [7] LOG:  ours\n");
    std::ofstream(data_ / "postmaster.pid") << "7\n" << data_.string() << "\n1797591600\n";
    log_into("pg.log");
    EXPECT_EQ(read(), "ours");
}

TEST_F(ServerLog, BeginsWithTheLastMegabyteOfALongFile) {
    log_into("pg.log");
    std::string text;
    for (int line = 0; line < 200'000; ++line) text += fmt::format("{:09}\n", line);
    write("pg.log", text);
    const std::string seen = read();
    EXPECT_LE(seen.size(), 1024 * 1024u);
    EXPECT_TRUE(seen.ends_with("000199998 000199999"));
    EXPECT_EQ(seen.find(' '), 9u) << "it begins with a whole line";
}

TEST_F(ServerLog, CutsAnEventThatIsTooLong) {
    log_into("pg.log");
    write("pg.log", "one\n");
    EXPECT_EQ(read(), "one");
    write("pg.log", std::string(1'500'000, 'x') + "\ntwo\n");
    EXPECT_EQ(read(), "xxxxxxxxxxxxxxxxxxxx xxxxxxxxxxxxxxxxxxxx two");
}

TEST(ServerLogLine, HasTheFieldsOfTheOtherLogs) {
    const care::ServerLogEvent event{.time = parse_iso("2026-12-18 16:37:59.383Z").value(),
                                     .severity = "PANIC",
                                     .text = "no \"space\" left",
                                     .fields = {{"pid", "7"}}};
    EXPECT_EQ(server_log_line(event, "a postgres", LogFormat::json, {}),
              R"({"time":"2026-12-18T16:37:59.383Z","level":"error","name":"a postgres","event":"postgres",)"
              R"("text":"no \"space\" left","severity":"PANIC","pid":"7"})"
              "\n");
    EXPECT_EQ(
        server_log_line(event, "a postgres", LogFormat::plain, {}),
        "2026-12-18 16:37:59.383 UTC [a postgres] ERROR postgres: no \"space\" left severity=PANIC pid=7\n");
}

TEST(ServerLogLine, IsNeverTooLong) {
    care::ServerLogEvent event{.time = {}, .severity = "ERROR", .text = "syntax error", .fields = {}};
    std::string statement;
    for (int i = 0; i < 30'000; ++i) statement += i % 7 == 0 ? "\"" : "é";
    event.fields = {{"statement", statement}, {"detail", std::string(9'000, '\x01')}};
    const std::string line = server_log_line(event, "a postgres", LogFormat::json, {});
    EXPECT_LE(line.size(), 4096u);
    EXPECT_GT(line.size(), 1500u);
    EXPECT_TRUE(line.contains("syntax error"));
    EXPECT_TRUE(line.ends_with("…\"}\n")) << line;
}

}  // namespace
}  // namespace pgherd::steward
