// Conformance of a Store that is reached over a network: answers that get lost.
//
// The test of such a backend instantiates RemoteStoreConformance beside StoreConformance.
#pragma once

#include "lib/ports/testing/store_backend.h"

namespace pgherd {

class RemoteStoreConformance : public StoreConformance {};

TEST_P(RemoteStoreConformance, ASwapWhoseAnswerIsLostIsMaybeDoneAndARepetitionMayConflict) {
    ASSERT_TRUE(backend_->lose_next_answer());
    const auto lost = swap(*a_, {"leader", IfAbsent{}, "m1", {}}, std::chrono::seconds(3));
    ASSERT_FALSE(lost);
    EXPECT_TRUE(lost.error().maybe_done()) << lost.error().message;
    EXPECT_TRUE(lost.error().code == ErrorCode::timeout || lost.error().code == ErrorCode::unavailable)
        << to_string(lost.error().code);
    ASSERT_TRUE(run_until([&] { return load(*b_).has_value(); }));
    EXPECT_EQ(value(*b_, "leader"), "m1");
    EXPECT_TRUE(failed(swap(*b_, {"leader", IfAbsent{}, "m2", {}}), ErrorCode::conflict));
}

// Both may be repeated, and then succeed; what they must not say is that nothing was done.
TEST_P(RemoteStoreConformance, AnAnswerThatIsLostDoesNotMakeARenewalOrAnEndUndone) {
    const auto lease = grant(*a_, std::chrono::seconds(30));
    ASSERT_TRUE(succeeded(lease));
    ASSERT_TRUE(backend_->lose_next_answer());
    const Duration limit = std::chrono::seconds(3);
    const auto kept =
        wait<Duration>([&](Instant d, auto done) { a_->keep(*lease, d, std::move(done)); }, limit);
    if (!kept) EXPECT_TRUE(kept.error().maybe_done()) << kept.error().message;
    ASSERT_TRUE(run_until([&] { return keep(*a_, *lease).has_value(); }));
    backend_->lose_next_answer();
    const Status ended =
        wait<void>([&](Instant d, auto done) { a_->revoke(*lease, d, std::move(done)); }, limit);
    if (!ended) EXPECT_TRUE(ended.error().maybe_done()) << ended.error().message;
    ASSERT_TRUE(run_until([&] { return load(*b_).has_value(); }));
    EXPECT_TRUE(failed(keep(*b_, *lease), ErrorCode::not_found));
}

}  // namespace pgherd
