#include "postgres/server/fallback.h"

#include <algorithm>

#include <gtest/gtest.h>

namespace pgherd::postgres {
namespace {

using Names = std::vector<std::string>;

const UserSettings kOpen{.parameters = {{"shared_buffers", "16MB"}}, .hba = {"host all all all md5"}};
const FallbackFacts kFacts{.read_at_start = {{"shared_buffers", ""}, {"archive_mode", ""}, {"hba_file", ""}}};

// What each fallback has reverted, until none is left.
std::vector<Names> steps(const UserSettings& wanted, const KeptSettings& kept,
                         const FallbackFacts& facts = kFacts) {
    std::vector<Names> result;
    for (auto tried = next_fallback(wanted, wanted, kept, facts); tried;
         tried = next_fallback(wanted, *tried, kept, facts))
        result.push_back(differences(wanted, *tried));
    return result;
}

TEST(Fallback, LeavesAccessArchivingAndHarmlessParametersAlone) {
    const UserSettings wanted{.parameters = {{"shared_buffers", "16MB"},
                                             {"archive_mode", "on"},
                                             {"archive_command", "push"},
                                             {"hba_file", "/strict.conf"},
                                             {"ssl", "on"},
                                             {"ssl_ca_file", "new.crt"},
                                             {"ssl_crl_file", "revoked.crl"},
                                             {"work_mem", "5MB"}},
                              .hba = {"host all all 10.0.0.0/8 md5"},
                              .access = {"host all bob all reject"},
                              .ident = {"map alice alice"},
                              .rules = {"host all all all reject"}};
    EXPECT_TRUE(steps(wanted, {kOpen, rules_text(kOpen)}).empty());
    EXPECT_TRUE(steps(wanted, {kOpen, std::nullopt}).empty());
}

TEST(Fallback, RevertsOneKindOfSettingAfterAnotherAndTheRulesLast) {
    UserSettings wanted = kOpen;
    wanted.hba = {"nonsense"};
    wanted.parameters = {{"shared_buffers", "1TB"}, {"log_directory", "/none"},
                         {"ssl_ciphers", "none"},   {"pg_stat_statements.max", "1000000000"},
                         {"pgaudit.log", "all"},    {"shared_preload_libraries", "pgaudit"}};
    std::vector<Names> expected;
    Names so_far;
    for (const char* name : {"shared_buffers", "log_directory", "pg_stat_statements.max", "ssl_ciphers",
                             "shared_preload_libraries"}) {
        so_far.insert(std::ranges::lower_bound(so_far, name), name);
        expected.push_back(so_far);
    }
    so_far.emplace_back("pg_hba");
    expected.push_back(so_far);
    EXPECT_EQ(steps(wanted, {kOpen, rules_text(wanted)}), expected);
}

TEST(Fallback, DisablesTlsOnlyIfTheCertificateIsMissing) {
    UserSettings wanted = kOpen;
    wanted.parameters["ssl"] = "on";
    EXPECT_TRUE(steps(wanted, {kOpen, std::nullopt}).empty());
    EXPECT_EQ(steps(wanted, {kOpen, std::nullopt}, {.lacks_certificate = true}), std::vector<Names>{{"ssl"}});
}

TEST(Fallback, ReplacesOnlyTheRulesThatTheRunningServerRejected) {
    UserSettings wanted = kOpen;
    wanted.hba = {"nonsense"};
    wanted.access = {"host all bob all reject"};
    const auto instead = next_fallback(wanted, wanted, {kOpen, rules_text(wanted)}, kFacts);
    ASSERT_TRUE(instead);
    EXPECT_EQ(instead->hba, kOpen.hba);
    EXPECT_EQ(instead->access, wanted.access);
}

TEST(KeptSettings, AreReadAsTheyWereWritten) {
    KeptSettings kept{.settings = {.parameters = {{"archive_command", "a 'b' \\ \n"}},
                                   .hba = {"local all all peer"},
                                   .access = {"host all \"a\" all reject"}}};
    EXPECT_EQ(read_kept(kept_text(kept)).value(), kept);
    kept.configured_rules = "";
    EXPECT_EQ(read_kept(kept_text(kept)).value(), kept);
    EXPECT_FALSE(read_kept("{}"));
}

}  // namespace
}  // namespace pgherd::postgres
