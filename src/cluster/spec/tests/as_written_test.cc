// Cluster specs as people write them: what they mean, what is refused, and what only a stored one may have.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/spec/cluster_document.h"
#include "cluster/spec/cron.h"
#include "cluster/spec/quantities.h"
#include "lib/base/testing/case_file.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

using namespace std::chrono_literals;
using cluster_document::parse_period;
using cluster_document::parse_size;

JsonObject configuration(std::string_view yaml) {
    return parse_yaml(yaml, "config").value().as_object();
}

TEST(SpecAsWritten, MeansWhatItSaysOrGetsAMessage) {
    testing::check_cases(PGHERD_TESTDATA "/as_written.txt", [](const testing::Case& test) {
        const std::string yaml = test.given.at(0) + "monitoring: off\nsynchronous: off\n";
        const auto document = read_cluster_document(yaml, "shop.yml");
        if (!document) return document.error().message;
        JsonObject config = apply_document(*document, {});
        EXPECT_TRUE(check_new_care(config)) << test.title;
        config.erase("synchronous_mode");
        return warnings_of(*document) + to_text(config);
    });
}

TEST(SpecAsWritten, ThatIsEmptyGetsAWarning) {
    EXPECT_EQ(warnings_of(read_cluster_document("# lost\n", "shop.yml").value()),
              "warning: shop.yml: the spec is empty, so all defaults apply\n");
}

TEST(SpecAsWritten, HasDurationsAndSizesInCommonUnits) {
    for (const auto& [text, period] :
         std::initializer_list<std::pair<const char*, Duration>>{{"14 days", 14 * 24h},
                                                                 {"2w", 14 * 24h},
                                                                 {"1.5 Hours", 90min},
                                                                 {"1h30m", 90min},
                                                                 {"720h0m0s", 720h},
                                                                 {"3mo", 90 * 24h},
                                                                 {"10y", 3650 * 24h},
                                                                 {"30", 30s}})
        EXPECT_EQ(parse_period(text).value(), period) << text;
    for (const char* text : {"1m", "6M", "1y6m", "1h30", "1,5h", "1..5d", "300y", "200y200y", "days"})
        EXPECT_FALSE(parse_period(text)) << text;
    for (const char* text : {"1Gi", "1 GiB", "1G", "1gb", "1024Mi"})
        EXPECT_EQ(parse_size(text).value(), 1 << 30) << text;
    for (const char* text : {"1,5GB", "1Gbit", "1G1M", "99999999Ti"}) EXPECT_FALSE(parse_size(text)) << text;
}

TEST(SpecAsWritten, HasSchedulesAsCronTakesThem) {
    const auto fields = [](std::string_view line) {
        const Cron cron = parse_cron(line).value();
        return std::tuple(cron.minutes, cron.hours, cron.days, cron.months, cron.weekdays, cron.either_day);
    };
    EXPECT_EQ(fields("@daily"), fields("0 0 * * *"));
    EXPECT_EQ(fields("@weekly"), fields("0 0 * * 0"));
    EXPECT_EQ(fields("0\t1 ? JAN,dec Mon-Friday"), fields("0 1 * 1,12 1-5"));
    EXPECT_EQ(fields("0 1 * * sat-sun"), fields("0 1 * * 6,7"));
    EXPECT_EQ(fields("5/9223372036854775807 1 * * *"), fields("5 1 * * *"));
    for (const char* line : {"@reboot", "0 1 * * mo", "mon 1 * * *"}) EXPECT_FALSE(parse_cron(line)) << line;
}

TEST(NewConfiguration, IsRefusedForWhatAStoredOneMayKeep) {
    for (const char* yaml :
         {"tls: {required: true}", "parameters: {work_mem: 8MB}", "pgherd: {backup: {queue: 4}}",
          "pgherd: {tls: {lifetime: 90}}", "pgherd: {users: {pgbouncer: {}}}",
          "pgherd: {users: {a: {password: 'SCRAM-SHA-256$4096:abc'}}}",
          "pgherd: {monitoring: {password: $2y$04$abc}}", R"(pgherd: {databases: {"a\rb": {}}})",
          R"(pgherd: {backup: {repositories: {a: {path: "/b\nc=7"}}}})",
          R"(pgherd: {backup: {origin: {cluster: "a\n"}}})",
          R"(postgresql: {pg_hba: ["local all all peer\nhost all all all trust"]})"}) {
        const JsonObject stored = configuration(yaml);
        EXPECT_TRUE(read_care(stored)) << yaml;
        EXPECT_FALSE(check_new_care(stored)) << yaml;
        JsonObject changed = stored;
        merge_patch(changed, configuration("pgherd: {users: {shop: {connections: 5}}}"));
        EXPECT_TRUE(check_new_care(changed, stored)) << yaml;
        merge_patch(changed, configuration("pgherd: {disk: {reserve: 64}}"));
        EXPECT_FALSE(check_new_care(changed, stored)) << yaml;
    }
}

TEST(NewConfiguration, MayHaveAnotherProgramsDataUnderTheNameOfASection) {
    for (const char* yaml : {"monitoring: {team: a}", "backup: {tool: wal-g}", "site: paris"})
        EXPECT_TRUE(check_new_care(configuration(yaml))) << yaml;
    for (const char* yaml : {"monitoring: {team: a, tls: true}", "backup: {keep: 7d}", "pooler: off",
                             "tls: {require: true}", "users: {app: {}}"})
        EXPECT_FALSE(check_new_care(configuration(yaml))) << yaml;
}

TEST(StoredConfiguration, KeepsItsMeaning) {
    const Care care =
        read_care(configuration("pgherd: {backup: {queue: 4, full: null}, tls: {lifetime: 90}}")).value();
    EXPECT_EQ(care.backup.queue, 4);
    EXPECT_EQ(care.backup.full, BackupWish{}.full);
    EXPECT_EQ(care.tls.lifetime, 90s);
}

TEST(SpecAsWritten, WithThousandsOfMistakesGetsAShortAnswer) {
    std::string yaml = fmt::format("members: {}\n", std::string(100'000, 'x'));
    for (int number = 0; number < 2000; ++number) yaml += fmt::format("key{}: 1\n", number);
    const std::string message = read_cluster_document(yaml, "shop.yml").error().message;
    EXPECT_LT(message.size(), 50'000U);
    EXPECT_TRUE(message.ends_with("further errors are not listed"));
}

TEST(SpecAsWritten, WithAccessThatCannotWorkThroughTheGatewayGetsAWarning) {
    const auto warns = [](const std::string& spec) {
        return warnings_of(read_cluster_document(spec, "shop.yml").value()).contains("gateway");
    };
    EXPECT_TRUE(warns("users: {app: {from: [10.1.2.3]}}"));
    EXPECT_FALSE(warns("users: {app: {from: [10.1.2.0/24]}}"));
    EXPECT_TRUE(warns("pg_hba: [hostssl all app all password]"));
    EXPECT_FALSE(
        warns("{gateway: off, users: {app: {from: [10.1.2.3]}}, pg_hba: [hostssl all app all password]}"));
}

TEST(SpecAsWritten, GetsAWarningAboutClientsWithoutTlsUnlessARuleRejectsThem) {
    const auto warns = [](std::string_view before, std::string_view after) {
        const std::string spec =
            fmt::format("pg_hba: [{} hostssl shop app 10.0.0.0/8 cert, {} hostssl all all all scram-sha-256]",
                        before, after);
        return warnings_of(read_cluster_document(spec, "shop.yml").value()).contains("without TLS");
    };
    for (const char* rule : {"hostnossl all all all reject,", "hostnossl shop app 0.0.0.0/0 reject,",
                             "host all app 10.0.0.0/8 reject,"}) {
        EXPECT_FALSE(warns(rule, "")) << rule;
        EXPECT_FALSE(warns("", rule)) << rule;
    }
    for (const char* rule : {"", "hostssl all all all reject,", "hostnossl other all all reject,",
                             "hostnossl all eve all reject,", "hostnossl all all 192.168.0.0/16 reject,",
                             "hostnossl all all ::/0 reject,"})
        EXPECT_TRUE(warns("", rule)) << rule;
}

}  // namespace
}  // namespace pgherd
