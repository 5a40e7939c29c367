// The cases of testdata/vitals.txt.
#include "steward/policy/vitals.h"

#include <array>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/testing/case_file.h"
#include "lib/json/fields.h"
#include "lib/json/yaml.h"

namespace pgherd::care {
namespace {

std::string judge_all_vitals(const JsonObject& given) {
    const auto server = from_json_as<ServerVitals>(given);
    const auto databases = from_json_as<std::vector<DatabaseVitals>>(list_in(given, "databases"));
    const ReplicationVitals replication{.has_standbys = !flag_in(given, "single"),
                                        .synchronous = !flag_in(given, "asynchronous"),
                                        .strict = flag_in(given, "strict"),
                                        .has_synchronous_standby = !flag_in(given, "alone")};
    const std::map<std::string, Finding> findings{
        {"wraparound", judge_wraparound(server, databases)},
        {"durability", judge_durability(server, databases, replication)},
        {"capacity", judge_capacity(server, databases)},
        {"wal_retention", judge_wal_retention(server, flag_in(given, "own_archive"))}};
    constexpr std::array kLevels{"OK", "WARNING", "FAILED"};
    std::string text;
    for (const auto& [name, finding] : findings) {
        if (finding == Finding{}) continue;
        text += fmt::format("{} {}: {}\n", name, kLevels.at(std::size_t(finding.severity)), finding.text);
        if (finding.severity != Severity::ok) text += fmt::format("HINT: {}\n", finding.hint);
    }
    return text.empty() ? "nothing" : text;
}

TEST(Vitals, AreJudgedAsTheCasesSay) {
    testing::check_cases(PGHERD_TESTDATA "/vitals.txt", [](const testing::Case& test) {
        return judge_all_vitals(parse_yaml(test.given.at(0), test.title).value().as_object());
    });
}

TEST(Vitals, ShowNamesAsOneLineOfUtf8) {
    const Finding finding = judge_capacity({.invalid_databases = {"\"a\nb\xfc\""}}, {});
    EXPECT_TRUE(finding.text.contains("\"a?b\xef\xbf\xbd\"")) << finding.text;
}

}  // namespace
}  // namespace pgherd::care
