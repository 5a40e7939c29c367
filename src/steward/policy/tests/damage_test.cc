#include "steward/policy/damage.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace pgherd::care {
namespace {

TEST(Damage, SuspectsWhatAnotherMemberHasAndThisOneLacks) {
    const FileSizes peer{{"1", 30},
                         {"2", 50},
                         {"2.1", 10},
                         {"3", 0},
                         {"4", 10},
                         {"5", 20},
                         {"5_init", 0},
                         {"t3_6", 10},
                         {"1_vm", 10},
                         {"pg_internal.init", 10},
                         {"pg_filenode.map", 5}};
    const FileSizes own{{"1", 30}, {"2", 25}, {"4", 90}, {"7", 10}};
    std::vector<std::string> found;
    for (const Suspect& suspect : find_absent_pages("base/5", own, peer, 10))
        found.push_back(fmt::format("{} {} {}", suspect.path, suspect.block, to_string(suspect.state)));
    EXPECT_EQ(found,
              (std::vector<std::string>{"base/5/2 2 past_end", "base/5/2 4 past_end", "base/5/2.1 0 no_file",
                                        "base/5/3 0 no_file", "base/5/pg_filenode.map 0 no_file"}));
}

// The checkpoint began at 50, the horizon is 100, and the members are at 120 unless a case says otherwise.
TEST(Damage, IsConfirmedOnlyWhenNoRaceExplainsIt) {
    using enum PageState;
    using enum Ruling;
    struct Row {
        const char* what;
        PageSeen own;
        std::optional<PageSeen> peer;
        Ruling ruling;
        const char* path = "base/5/7";
        std::uint64_t position = 120;
        std::uint64_t peer_position = 120;
    };
    const std::vector<Row> rows{
        {"repaired", {sound, {10}}, {}, dismiss},
        {"I/O error", {unreadable}, {}, confirm},
        {"an old page is corrupt", {corrupt, {10}}, {}, confirm},
        {"garbage in place of the LSN", {corrupt, {9999}}, {}, confirm},
        {"replay may restore a torn page", {corrupt, {60}}, {}, postpone},
        {"deleted", {no_file}, PageSeen{sound, {10}}, confirm},
        {"an empty file was deleted", {no_file}, PageSeen{past_end}, confirm},
        {"an unused segment", {no_file}, PageSeen{past_end}, dismiss, "base/5/7.1"},
        {"a segment was deleted", {no_file}, PageSeen{sound, {10}}, confirm, "base/5/7.1"},
        {"dropped on both", {no_file}, PageSeen{no_file}, dismiss},
        {"no peer", {no_file}, {}, postpone},
        {"truncated", {past_end}, PageSeen{sound, {90}}, confirm},
        {"this member lags", {past_end}, PageSeen{sound, {90}}, postpone, "base/5/7", 80},
        {"the peer has yet to replay a truncation",
         {past_end},
         PageSeen{sound, {10}},
         postpone,
         "base/5/7",
         120,
         80},
        {"the peer has extended the file in advance", {past_end}, PageSeen{zeros}, dismiss},
        {"the peer has a page without WAL", {past_end}, PageSeen{sound, {0}}, dismiss},
        {"truncated by VACUUM, and grown again", {past_end}, PageSeen{sound, {110}}, dismiss},
        {"zeroed", {zeros}, PageSeen{sound, {10}}, confirm},
        {"still in shared buffers", {zeros}, PageSeen{sound, {60}}, dismiss},
        {"unused on both", {zeros}, PageSeen{zeros}, dismiss},
    };
    for (const Row& row : rows)
        EXPECT_EQ(weigh_suspect({.path = row.path, .horizon = {100}},
                                {row.own, {50}, {row.position}, row.peer, {row.peer_position}}),
                  row.ruling)
            << row.what;
    EXPECT_EQ(weigh_suspect({.path = "base/5/7"}, {{no_file}, {50}, {120}, PageSeen{}, {120}}), postpone);
}

TEST(Damage, FailsTheCheckWhenConfirmedTwiceAndNamesTheRepair) {
    IntegrityFacts facts{
        .member = "m1", .has_peers = true, .suspects = {{"base/5/7", 3, PageState::past_end, 1, "table t"}}};
    EXPECT_EQ(judge_integrity(facts), Finding{});
    facts.suspects[0].confirmations = 2;
    EXPECT_EQ(judge_integrity(facts),
              (Finding{Severity::failure, "The data of m1 is damaged: base/5/7 (table t) is truncated.",
                       "Check the disk, and run `pgherd ctl reinit m1`."}));
    facts.primary = true;
    EXPECT_TRUE(judge_integrity(facts).hint.starts_with("Run `pgherd ctl switchover`"));
    facts.has_peers = false;
    EXPECT_FALSE(judge_integrity(facts).hint.contains("reinit"));
}

TEST(Damage, ThatPostgresHasCountedFailsTheCheckUntilAllPagesAreVerified) {
    IntegrityFacts facts{.member = "m1", .checksum_failures = 1};
    EXPECT_EQ(judge_integrity(facts).severity, Severity::failure);
    facts.scanned_since_failure = true;
    facts.suspects = {{"base/5/7", 3, PageState::corrupt}};
    EXPECT_EQ(judge_integrity(facts).severity, Severity::failure);
    facts.suspects.clear();
    EXPECT_EQ(judge_integrity(facts).severity, Severity::warning);
    facts.since_checksum_failure = std::chrono::hours(25);
    EXPECT_EQ(judge_integrity(facts), Finding{});
}

TEST(Damage, IsLookedForLessOftenTheLongerNothingIsWritten) {
    using namespace std::chrono_literals;
    EXPECT_EQ(pause_after_pass(-5s, 30s, 1h), 30s);
    EXPECT_EQ(pause_after_pass(1s, 30s, 1h), 30min);
    EXPECT_EQ(pause_after_pass(10min, 30s, 1h), 40min);
    EXPECT_EQ(pause_after_pass(10h, 30s, 1h), 1h);
    EXPECT_EQ(pause_after_pass(10h, 2h, 1h), 2h);
}

}  // namespace
}  // namespace pgherd::care
