// The position that a leader publishes as acknowledged. Too high a one would keep every successor from
// leading.
#include <gtest/gtest.h>

#include "agent/syncrep/syncrep.h"

namespace pgherd::syncrep {
namespace {

// A primary at 9000 on a timeline that has begun at 1000. Its standbys have replayed up to 2000.
std::uint64_t acknowledged(const std::string& names,
                           const std::vector<std::pair<std::string, std::uint64_t>>& standbys) {
    PostgresState pg{.postmaster = Postmaster::running,
                     .in_recovery = false,
                     .timeline = {2},
                     .position = {9000},
                     .synchronous_standby_names = names,
                     .timeline_history = {{.timeline = {1}, .lsn = {1000}}}};
    for (const auto& [state, flushed] : standbys)
        pg.replication.push_back(
            {.state = "streaming", .sync_state = state, .flush_lsn = {flushed}, .replay_lsn = {2000}});
    return acknowledged_position(pg).value_or(WalPosition{}).lsn.value;
}

TEST(AcknowledgedPosition, IsWhatEnoughSynchronousStandbysHaveFlushed) {
    EXPECT_EQ(acknowledged("ANY 1 (b,c)", {{"quorum", 3000}, {"quorum", 5000}}), 5000U);
    EXPECT_EQ(acknowledged("2 (b,c)", {{"sync", 3000}, {"sync", 5000}}), 3000U);
    EXPECT_EQ(acknowledged("b", {{"sync", 3000}, {"async", 5000}}), 3000U);
    EXPECT_EQ(acknowledged("ANY 2 (b,c)", {{"quorum", 3000}}), 0U);
}

TEST(AcknowledgedPosition, IsThePrimarysOwnIfItWaitsForNobody) {
    EXPECT_EQ(acknowledged("", {{"async", 3000}}), 9000U);
}

TEST(AcknowledgedPosition, LiesNeitherInsideARecordNorOnAnEarlierTimeline) {
    EXPECT_EQ(acknowledged("b", {{"sync", 8192}}), 2000U);
    EXPECT_EQ(acknowledged("b", {{"sync", 1000}}), 0U);
}

}  // namespace
}  // namespace pgherd::syncrep
