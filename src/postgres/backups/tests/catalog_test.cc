#include "postgres/backups/catalog.h"

#include <fstream>
#include <functional>
#include <set>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/text.h"

namespace pgherd::care {
namespace {

std::string word(std::string_view text) {
    return std::string(trim(text));
}

// "2026-12-13T01:00Z"
WallTime moment(std::string_view text) {
    const std::string with_seconds = word(text).substr(0, 16) + ":00Z";
    const auto time = parse_iso(with_seconds);
    EXPECT_TRUE(time) << with_seconds;
    return time.value_or(WallTime{});
}

// Calls `check` with the fields of each case.
void for_each_case(const char* file, const std::function<void(const std::vector<std::string>&)>& check) {
    std::ifstream lines(std::string(PGHERD_TESTDATA "/") + file);
    int cases = 0;
    for (std::string line; std::getline(lines, line);) {
        if (line.empty() || line[0] == '#') continue;
        SCOPED_TRACE(line);
        check(split(line, '|'));
        ++cases;
    }
    EXPECT_GT(cases, 5) << file;
}

Inventory with_backups(std::string_view list) {
    Inventory inventory{.repositories = {{.number = 1, .has_stanza = true}}};
    for (const std::string& entry : split(trim(list), ',')) {
        const std::string text = word(entry);
        if (text.empty()) continue;
        const BackupKind kind = text[0] == 'F'   ? BackupKind::full
                                : text[0] == 'D' ? BackupKind::differential
                                                 : BackupKind::incremental;
        inventory.backups.push_back({.kind = kind,
                                     .began = moment(text.substr(2)),
                                     .last_file = text.size() > 19 ? text.substr(20) : ""});
    }
    return inventory;
}

TEST(Backup, IsDueWhenTheTableSaysSo) {
    const BackupWish wish{.full = "0 1 * * 0", .differential = "0 1 * * 3", .incremental = "0 1 * * *"};
    for_each_case("backup.txt", [&](const std::vector<std::string>& fields) {
        ASSERT_EQ(fields.size(), 4U);
        const auto lost = fields[1].find("lost ");
        const auto due = due_backup(wish, with_backups(fields[2]), moment(fields[1]),
                                    lost == std::string::npos ? "" : word(fields[1].substr(lost + 5)));
        EXPECT_EQ(due ? fmt::format("{}, {}", to_string(due->kind), due->why) : "nothing", word(fields[3]));
    });
}

TEST(Backup, IsMadeInTheRepositoriesThatCanBeUsed) {
    Inventory inventory{.repositories = {{.number = 1, .has_stanza = true, .trouble = "away"},
                                         {.number = 2, .has_stanza = true}}};
    const auto due = due_backup({}, inventory, moment("2026-12-14T02:00Z"), "");
    ASSERT_TRUE(due);
    EXPECT_EQ(due->repository, 2);
    EXPECT_TRUE(is_usable(inventory));
    EXPECT_EQ(trouble_of(inventory), "repository 1 cannot be used: away");
    inventory.repositories.pop_back();
    EXPECT_FALSE(due_backup({}, inventory, moment("2026-12-14T02:00Z"), ""));
    EXPECT_FALSE(is_usable(inventory));
}

TEST(Backup, IsDueByTheClockOfItsTimeZone) {
    const auto due = [](const char* now, Duration shift) {
        return is_due("0 1 * * *", moment("2026-12-14T02:00Z"), moment(now), shift);
    };
    constexpr Duration kBerlin = std::chrono::hours(1);
    EXPECT_FALSE(due("2026-12-15T00:30Z", {}));
    EXPECT_TRUE(due("2026-12-15T00:30Z", kBerlin));
    EXPECT_FALSE(due("2026-12-15T00:30Z", kBerlin - std::chrono::minutes(40)));
}

TEST(Backup, BeginsLaterInSomeClustersAndAlwaysAsMuch) {
    constexpr Duration kHour = std::chrono::hours(1);
    std::set<Duration> delays;
    for (const char* cluster : {"a", "b", "c", "shop"}) {
        delays.insert(delay_of(cluster, kHour));
        EXPECT_LE(delay_of(cluster, kHour), kHour);
    }
    EXPECT_EQ(delays.size(), 4U);
    EXPECT_EQ(delay_of("shop", {}), Duration{});
}

TEST(Restore, BeginsWithTheBackupsOfTheTable) {
    const auto seen = [](const char* label, Timeline timeline, std::uint64_t lsn, const char* ended) {
        return BackupSeen{.label = label, .ended = moment(ended), .end = {timeline, Lsn{lsn}}};
    };
    const Inventory inventory{.backups = {seen("a", {1}, 0x2000000, "2026-12-17T09:00Z"),
                                          seen("b", {2}, 0x5000000, "2026-12-17T10:00Z"),
                                          seen("lost", {2}, 0x8000000, "2026-12-17T10:30Z"),
                                          seen("c", {3}, 0x8000000, "2026-12-17T11:00Z")}};
    const std::vector<HistoryLine> history{{.timeline = {1}, .lsn = Lsn{0x4000000}},
                                           {.timeline = {2}, .lsn = Lsn{0x7000000}}};
    for_each_case("restore.txt", [&](const std::vector<std::string>& fields) {
        ASSERT_EQ(fields.size(), 2U);
        const auto target = parse_target(fields[0]);
        const auto backups = target ? backups_for(*target, inventory, {{3}, Lsn{0x9000000}}, history,
                                                  moment("2026-12-17T12:00Z"))
                                    : std::unexpected(target.error());
        std::vector<std::string> labels;
        if (backups)
            for (const BackupSeen& backup : *backups) labels.push_back(backup.label);
        EXPECT_EQ(backups ? join(labels, " ") : backups.error().message, word(fields[1]));
    });
}

TEST(Backup, KnowsFromTheLogWhichWalWasThrownAway) {
    EXPECT_EQ(
        last_lost_file(
            "… P00   WARN: dropped WAL file '000000010000000000000005' because archive queue exceeded 16MB\n"
            "… P00   WARN: dropped WAL file '000000010000000000000006' because archive queue exceeded "
            "16MB\n"),
        "000000010000000000000006");
    EXPECT_EQ(last_lost_file("… could not push WAL file '000000010000000000000009'"), "");
}

// As pgBackRest 2.45 prints it.
constexpr const char* kInfo =
    R"([{"archive":[{"database":{"id":1,"repo-key":1},"id":"15-1","max":"000000010000000000000003","min":"000000010000000000000001"}],)"
    R"("backup":[{"archive":{"start":"0000000A0000000000000002","stop":"0000000A0000000000000002"},"backrest":{"format":5,"version":"2.45"},)"
    R"("database":{"id":1,"repo-key":1},"error":false,"info":{"delta":22992547,"repository":{"delta":2821639,"size":2821639},"size":22992547},)"
    R"("label":"20261217-212827F","lsn":{"start":"0/2000028","stop":"0/2000100"},"prior":null,"reference":null,)"
    R"("timestamp":{"start":1797542907,"stop":1797542910},"type":"full"}],"cipher":"none","db":[{"id":1,"repo-key":1,"system-id":7720387962936968305,)"
    R"("version":"15"}],"name":"c","repo":[{"cipher":"none","key":1,"status":{"code":0,"message":"ok"}}],"status":{"code":0,"message":"ok"}}])";

TEST(Inventory, IsReadFromWhatPgBackRestPrints) {
    const auto inventory = read_inventory(kInfo);
    ASSERT_TRUE(inventory) << inventory.error().message;
    ASSERT_EQ(inventory->backups.size(), 1U);
    const BackupSeen& backup = inventory->backups[0];
    EXPECT_EQ(backup.label, "20261217-212827F");
    EXPECT_EQ(backup.end, (WalPosition{{10}, Lsn{0x2000100}}));
    EXPECT_EQ(to_iso(backup.ended), "2026-12-17T21:28:30+00:00");
    EXPECT_EQ(backup.stored, 2821639);
    EXPECT_TRUE(inventory->repositories.at(0).has_stanza);
    EXPECT_EQ(inventory->archive, "15-1");
}

TEST(Inventory, KnowsTheNewestTimelineOfAnArchiveWithGaps) {
    EXPECT_EQ(newest_timeline(""), Timeline{1});
    EXPECT_EQ(newest_timeline("0000000100000000\n00000004.history\n0000000400000000\n0000000B.history\n"),
              Timeline{11});
}

TEST(Inventory, TellsARepositoryThatDoesNotKnowTheClusterFromOneInTrouble) {
    const auto with_status = [](int code, const char* message) {
        return read_inventory(fmt::format(
            R"([{{"name":"c","repo":[{{"key":1,"status":{{"code":{},"message":"{}"}}}}]}}])", code, message));
    };
    EXPECT_FALSE(with_status(1, "missing stanza path")->repositories[0].has_stanza);
    EXPECT_EQ(with_status(2, "no valid backups")->repositories[0].trouble, "");
    EXPECT_EQ(with_status(99, "other")->repositories[0].trouble, "other");
}

}  // namespace
}  // namespace pgherd::care
