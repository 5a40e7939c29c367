// Conformance of a Store: leases, and the records that hang on them.
#pragma once

#include "lib/ports/testing/store_backend.h"

namespace pgherd {

constexpr Duration kShortTtl =
    std::chrono::seconds(3);  // longer than a disk that others use takes for a write

TEST_P(StoreConformance, ALeaseEndsInTimeAndTakesItsRecordsAlong) {
    WatchLog watched(*b_);
    const Duration ttl = kShortTtl;
    const Instant before = backend_->clock().now();
    const auto lease = grant(*a_, ttl);
    ASSERT_TRUE(succeeded(lease));
    EXPECT_NE(*lease, LeaseId{});
    ASSERT_TRUE(succeeded(put(*a_, "leader", "m1", *lease)));
    ASSERT_TRUE(succeeded(put(*a_, "members/m1", "{}", *lease)));
    ASSERT_TRUE(succeeded(put(*a_, "config", "{}")));
    const auto leader = read(*b_, "leader");
    ASSERT_TRUE(leader);
    EXPECT_EQ(leader->lease, *lease);
    EXPECT_EQ(read(*b_, "config")->lease, LeaseId{});
    ASSERT_TRUE(run_until([&] { return watched.saw("leader", "m1") && watched.saw("config", "{}"); }));
    const auto gone = [&] { return watched.saw("leader", {}) && watched.saw("members/m1", {}); };
    ASSERT_TRUE(run_until(gone, ttl + backend_->expiry_slack()));
    EXPECT_GE(backend_->clock().now() - before, ttl);
    EXPECT_TRUE(watched.saw("config", "{}"));
    EXPECT_FALSE(read(*a_, "leader"));
    EXPECT_TRUE(failed(keep(*a_, *lease), ErrorCode::not_found));
    EXPECT_TRUE(failed(put(*a_, "leader", "m1", *lease), ErrorCode::not_found));
    EXPECT_FALSE(read(*b_, "leader"));
}

TEST_P(StoreConformance, ALeaseThatIsKeptStays) {
    WatchLog watched(*b_);
    const Duration ttl = kShortTtl;
    const auto lease = grant(*a_, ttl);
    ASSERT_TRUE(succeeded(lease));
    ASSERT_TRUE(succeeded(put(*a_, "leader", "m1", *lease)));
    for (int i = 0; i < 5; ++i) {
        pass(ttl / 2);
        const auto kept = keep(*a_, *lease);
        ASSERT_TRUE(succeeded(kept));
        EXPECT_EQ(*kept, ttl);
        EXPECT_EQ(value(*b_, "leader"), "m1");
    }
    EXPECT_TRUE(watched.saw("leader", "m1"));
    EXPECT_TRUE(run_until([&] { return watched.saw("leader", {}); }, ttl + backend_->expiry_slack()));
}

TEST_P(StoreConformance, ALeaseOutlivesItsClient) {
    const auto lease = grant(*a_, std::chrono::seconds(30));
    ASSERT_TRUE(succeeded(lease));
    ASSERT_TRUE(succeeded(put(*a_, "leader", "m1", *lease)));
    a_ = backend_->client();
    ASSERT_TRUE(a_);
    EXPECT_EQ(value(*a_, "leader"), "m1");
    EXPECT_TRUE(succeeded(keep(*a_, *lease)));
    EXPECT_TRUE(succeeded(keep(*b_, *lease)));
}

TEST_P(StoreConformance, RevokingALeaseDeletesItsRecordsAtOnce) {
    WatchLog watched(*b_);
    const auto lease = grant(*a_, std::chrono::seconds(30));
    const auto other = grant(*a_, std::chrono::seconds(30));
    ASSERT_TRUE(succeeded(lease) && succeeded(other));
    EXPECT_NE(*lease, *other);
    ASSERT_TRUE(succeeded(put(*a_, "leader", "m1", *lease)));
    ASSERT_TRUE(succeeded(put(*a_, "members/m2", "{}", *other)));
    ASSERT_TRUE(run_until([&] { return watched.saw("leader", "m1") && watched.saw("members/m2", "{}"); }));
    ASSERT_TRUE(succeeded(revoke(*a_, *lease)));
    EXPECT_FALSE(read(*b_, "leader"));
    EXPECT_EQ(value(*b_, "members/m2"), "{}");
    EXPECT_TRUE(
        run_until([&] { return watched.saw("leader", {}) && watched.saw("members/m2", "{}"); }, kPrompt));
    EXPECT_TRUE(failed(keep(*a_, *lease), ErrorCode::not_found));
    EXPECT_TRUE(failed(revoke(*a_, *lease), ErrorCode::not_found));
    EXPECT_TRUE(failed(swap(*a_, {"leader", IfAbsent{}, "m1", *lease}), ErrorCode::not_found));
}

TEST_P(StoreConformance, ARecordHangsOnTheLeaseOfItsLatestWrite) {
    const auto old_lease = grant(*a_, std::chrono::seconds(30));
    const auto new_lease = grant(*b_, std::chrono::seconds(30));
    ASSERT_TRUE(succeeded(old_lease) && succeeded(new_lease));
    for (const std::string key : {"moved", "freed", "left"})
        ASSERT_TRUE(succeeded(put(*a_, key, "1", *old_lease)));
    ASSERT_TRUE(succeeded(put(*b_, "moved", "2", *new_lease)));
    ASSERT_TRUE(succeeded(put(*b_, "freed", "2")));
    ASSERT_TRUE(succeeded(revoke(*a_, *old_lease)));
    EXPECT_EQ(value(*a_, "moved"), "2");
    EXPECT_EQ(value(*a_, "freed"), "2");
    EXPECT_FALSE(read(*a_, "left"));
    ASSERT_TRUE(succeeded(revoke(*b_, *new_lease)));
    EXPECT_FALSE(read(*a_, "moved"));
    EXPECT_EQ(value(*a_, "freed"), "2");
}

}  // namespace pgherd
