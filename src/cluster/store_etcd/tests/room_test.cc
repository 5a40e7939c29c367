#include "cluster/store_etcd/room.h"

#include <gtest/gtest.h>

namespace pgherd::etcd {
namespace {

TEST(Room, IsReadFromTheMetrics) {
    const auto room = parse_room(
        "# HELP etcd_server_quota_backend_bytes Current backend storage quota size in bytes.\n"
        "etcd_debugging_mvcc_compact_revision -1\n"
        "etcd_debugging_mvcc_current_revision 1.234567e+06\n"
        "etcd_mvcc_db_total_size_in_use_in_bytes 16384\n"
        "etcd_server_quota_backend_bytes 2e+06\n");
    ASSERT_TRUE(room);
    EXPECT_EQ(std::tuple(room->used, room->quota, room->revision, room->compacted),
              std::tuple(16384, 2e6, 1234567, 0));
    EXPECT_FALSE(parse_room("<html>"));
}

TEST(Compactions, BeginAtHalfTheQuotaAndKeepHalfTheHistory) {
    Compactions compactions;
    const Instant now;
    EXPECT_FALSE(compactions.due({49, 100, 9000, 0}, now));
    EXPECT_EQ(compactions.due({50, 100, 10000, 0}, now), 5000);
    EXPECT_FALSE(compactions.due({60, 100, 11000, 5000}, now + std::chrono::minutes(59)));
    EXPECT_EQ(compactions.due({60, 100, 11000, 5000}, now + std::chrono::minutes(60)), 8000);
    EXPECT_FALSE(compactions.due({99, 100, 11000, 9500}, now + std::chrono::hours(2)))
        << "it is not the history";
}

TEST(Compactions, AreLeftToWhoeverElseMakesThemUntilItIsNearlyFull) {
    Compactions compactions;
    const Instant now;
    EXPECT_FALSE(compactions.due({40, 100, 9000, 0}, now));
    EXPECT_FALSE(compactions.due({60, 100, 10000, 2000}, now + std::chrono::hours(2)));
    EXPECT_FALSE(compactions.due({70, 100, 10000, 2000}, now + std::chrono::hours(20)));
    EXPECT_EQ(compactions.due({81, 100, 10000, 2000}, now + std::chrono::hours(20)), 6000);
}

}  // namespace
}  // namespace pgherd::etcd
