// What PostgreSQL 15 has written of the same events in its three forms is in testdata/server_log.json, .csv
// and .plain, and what becomes of it in server_log.txt. REWRITE=1 writes that anew; read the difference.
#include "steward/policy/server_log.h"

#include <cstdlib>
#include <fstream>
#include <sstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace pgherd::care {
namespace {

constexpr std::string_view kFiles = PGHERD_TESTDATA "/server_log.";

std::string content(std::string_view ending) {
    std::ostringstream text;
    text << std::ifstream(fmt::format("{}{}", kFiles, ending)).rdbuf();
    return text.str();
}

std::string written(const ServerLogEvent& event) {
    std::string text = fmt::format("{} {}: {}\n", event.time ? to_iso(*event.time) : "-",
                                   event.severity.empty() ? "-" : event.severity, event.text);
    for (const auto& [name, value] : event.fields) text += fmt::format("  {}: {}\n", name, value);
    return text;
}

std::string events_of(ServerLogForm form, std::string_view bytes) {
    std::string text;
    while (const std::size_t size = first_event_size(form, bytes, true)) {
        text += written(read_event(form, bytes.substr(0, size)));
        bytes.remove_prefix(size);
    }
    EXPECT_EQ(bytes, "");
    return text;
}

TEST(ServerLog, IsReadInAllItsForms) {
    const std::string json = events_of(ServerLogForm::json, content("json"));
    EXPECT_EQ(events_of(ServerLogForm::csv, content("csv")), json);
    const std::string all = fmt::format("jsonlog and csvlog\n\n{}\nstderr\n\n{}", json,
                                        events_of(ServerLogForm::plain, content("plain")));
    if (std::getenv("REWRITE")) std::ofstream(fmt::format("{}txt", kFiles)) << all;
    EXPECT_EQ(all, content("txt"));
}

TEST(ServerLog, WaitsForTheWholeEvent) {
    for (const auto& [form, ending] : {std::pair(ServerLogForm::json, "json"),
                                       {ServerLogForm::csv, "csv"},
                                       {ServerLogForm::plain, "plain"}}) {
        const std::string whole = content(ending);
        std::string_view rest = whole;
        while (const std::size_t size = first_event_size(form, rest, true)) {
            for (std::size_t part = 0; part < rest.size(); ++part) {
                const std::size_t seen = first_event_size(form, rest.substr(0, part), false);
                EXPECT_TRUE(seen == 0 || seen == size) << ending << ": " << rest.substr(0, part);
            }
            rest.remove_prefix(size);
        }
    }
}

// The rest of an event that was cut, with a quote too many.
TEST(ServerLog, FindsTheNextEventAfterOneThatWasTooLong) {
    const std::string next = content("csv");
    const std::string rest = "end of a \"\"long text\",,,\n";
    EXPECT_EQ(first_event_size(ServerLogForm::csv, rest + next, true), rest.size());
}

TEST(ServerLog, TakesAnyText) {
    for (const ServerLogForm form : {ServerLogForm::json, ServerLogForm::csv, ServerLogForm::plain}) {
        EXPECT_EQ(written(read_event(form, "{\"a\":1}\n")), "- -: {\"a\":1}\n");
        EXPECT_EQ(written(read_event(form, "\n")), "- -: \n");
    }
}

TEST(ServerLog, HasATimeOnlyWhereTheZoneIsKnown) {
    const auto time = [](std::string_view text) {
        return written(
            read_event(ServerLogForm::json,
                       fmt::format(R"({{"timestamp":"{}","error_severity":"LOG","message":"a"}})", text)));
    };
    EXPECT_EQ(time("2026-12-19 18:14:26.768 +03"), "2026-12-19T15:14:26.768000+00:00 LOG: a\n");
    EXPECT_EQ(time("2026-12-19 18:14:26.768 CET"), "- LOG: a\n");
}

TEST(ServerLog, IsReadFromTheFileThatTellsMost) {
    const ServerLogFile json{ServerLogForm::json, "log/a.json"};
    const ServerLogFile csv{ServerLogForm::csv, "log/a.csv"};
    const ServerLogFile plain{ServerLogForm::plain, "log/a.log"};
    EXPECT_EQ(best_log_file("stderr log/a.log\ncsvlog log/a.csv\njsonlog log/a.json\n"), json);
    EXPECT_EQ(best_log_file("stderr log/a.log\ncsvlog log/a.csv\n"), csv);
    EXPECT_EQ(best_log_file("stderr log/a.log\n"), plain);
    EXPECT_EQ(best_log_file(""), std::nullopt);
    EXPECT_EQ(side_log_file("csvlog log/a.csv\njsonlog log/a.json\n"), plain);
    EXPECT_EQ(side_log_file("jsonlog log/a.json\nstderr log/a.log\n"), std::nullopt)
        << "it has the same events again";
    EXPECT_EQ(side_log_file("stderr log/a.log\n"), std::nullopt);
    EXPECT_EQ(side_log_file(""), std::nullopt);
}

}  // namespace
}  // namespace pgherd::care
