#include "postgres/backups/schedule.h"

#include <set>

#include "example.h"

namespace pgherd::care {
namespace {

// "2026-12-13T01:00Z", and whatever follows
WallTime moment(std::string_view text) {
    return parse_iso(trim(text).substr(0, 17)).value();
}

Repository with_backups(std::string_view list) {
    Repository repository{.has_stanza = true};
    for (const std::string& entry : split(trim(list), ',')) {
        const std::string text = example::word(entry);
        if (text.empty()) continue;
        const BackupKind kind = text[0] == 'F'   ? BackupKind::full
                                : text[0] == 'D' ? BackupKind::differential
                                                 : BackupKind::incremental;
        const WallTime time = moment(text.substr(2));
        repository.backups.push_back({.kind = kind,
                                      .began = time,
                                      .ended = time,
                                      .damaged = text.ends_with('!'),
                                      .suspicion = text.ends_with('?') ? "corrupt" : ""});
    }
    return repository;
}

TEST(Backup, IsDueWhenTheTableSaysSo) {
    const BackupWish wish{.full = "0 1 * * 0", .differential = "0 1 * * 3", .incremental = "0 1 * * *"};
    example::for_each_case("backup.txt", [&](const std::vector<std::string>& fields) {
        ASSERT_EQ(fields.size(), 4U);
        const auto due = due_backup(wish, with_backups(fields[2]), moment(fields[1]),
                                    fields[1].contains("broken") ? "broken" : "");
        EXPECT_EQ(due ? fmt::format("{}, {}", to_string(due->kind), due->why) : "nothing",
                  example::word(fields[3]));
    });
}

// The full backups are 5, 4, 3 and 1.5 days old. The third one was set aside by a restore.
std::optional<std::int64_t> retention(int keep, std::string_view changes) {
    Repository repository = example::changed(changes);
    const WallTime now = example::at("12:00");
    constexpr std::array kHoursOld{119, 95, 71, 36};
    for (std::size_t at = 0; at < kHoursOld.size(); ++at)
        repository.backups[at].ended = now - std::chrono::hours(kHoursOld.at(at));
    return retention_days(std::chrono::days(keep), repository, now);
}

TEST(Backup, ExpiresOnlyIfAGoodOneCoversTheRetentionPeriod) {
    EXPECT_EQ(retention(1, ""), 1);
    EXPECT_EQ(retention(14, ""), 14);
    EXPECT_EQ(retention(2, ""), 4);
    EXPECT_EQ(retention(1, "suspect 3"), 4);
    EXPECT_EQ(retention(1, "suspect 3, pages 1"), 5);
    EXPECT_EQ(retention(1, "suspect 3, pages 1, spoilt 0"), std::nullopt);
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

}  // namespace
}  // namespace pgherd::care
