// Conformance of a Store: records, and two clients that write at the same time.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/ports/testing/store_backend.h"

namespace pgherd {

TEST_P(StoreConformance, StartsEmptyAndSaysWhereItIs) {
    const auto snapshot = load(*a_);
    ASSERT_TRUE(succeeded(snapshot));
    EXPECT_TRUE((*snapshot)->records.empty());
    EXPECT_FALSE(a_->describe().empty());
}

TEST_P(StoreConformance, AConfirmedWriteIsInEveryLaterRead) {
    for (int i = 0; i < 20; ++i) {
        const auto written = put(i % 2 == 0 ? *a_ : *b_, "config", std::to_string(i));
        ASSERT_TRUE(succeeded(written));
        const auto snapshot = load(i % 2 == 0 ? *b_ : *a_);
        ASSERT_TRUE(succeeded(snapshot));
        const Record& record = (*snapshot)->records.at("config");
        EXPECT_EQ(record.value, std::to_string(i));
        EXPECT_EQ(record.modified, *written);
        EXPECT_GE((*snapshot)->revision, *written);
    }
}

TEST_P(StoreConformance, CreationStaysAndModificationMovesWithEachChange) {
    const auto first = put(*a_, "leader", "m1");
    const auto second = put(*a_, "leader", "m2");
    ASSERT_TRUE(succeeded(first) && succeeded(second));
    EXPECT_GT(*second, *first);
    EXPECT_EQ(read(*a_, "leader")->created, *first);
    EXPECT_EQ(read(*a_, "leader")->modified, *second);
    const auto deleted = erase(*a_, "leader");
    ASSERT_TRUE(succeeded(deleted));
    EXPECT_GT(*deleted, *second);
    EXPECT_FALSE(read(*a_, "leader"));
    const auto third = put(*a_, "leader", "m3");
    ASSERT_TRUE(succeeded(third));
    EXPECT_GT(*third, *deleted);
    EXPECT_EQ(read(*b_, "leader")->created, *third);
}

TEST_P(StoreConformance, DeletingWhatIsNotThereIsDone) {
    EXPECT_TRUE(succeeded(erase(*a_, "nothing")));
}

TEST_P(StoreConformance, IfAbsentCreatesOnce) {
    EXPECT_TRUE(succeeded(swap(*a_, {"leader", IfAbsent{}, "m1", {}})));
    EXPECT_TRUE(failed(swap(*b_, {"leader", IfAbsent{}, "m2", {}}), ErrorCode::conflict));
    EXPECT_EQ(value(*b_, "leader"), "m1");
    ASSERT_TRUE(succeeded(erase(*a_, "leader")));
    EXPECT_TRUE(succeeded(swap(*b_, {"leader", IfAbsent{}, "m2", {}})));
    EXPECT_EQ(value(*a_, "leader"), "m2");
}

TEST_P(StoreConformance, IfRevisionHoldsForTheLatestChangeOnly) {
    const auto first = put(*a_, "sync", "1");
    ASSERT_TRUE(succeeded(first));
    const auto second = swap(*b_, {"sync", IfRevision{*first}, "2", {}});
    ASSERT_TRUE(succeeded(second));
    EXPECT_TRUE(failed(swap(*a_, {"sync", IfRevision{*first}, "3", {}}), ErrorCode::conflict));
    EXPECT_TRUE(failed(swap(*a_, {"sync", IfRevision{*first}, std::nullopt, {}}), ErrorCode::conflict));
    EXPECT_EQ(value(*a_, "sync"), "2");
    EXPECT_TRUE(succeeded(swap(*a_, {"sync", IfRevision{*second}, std::nullopt, {}})));
    EXPECT_FALSE(read(*a_, "sync"));
    EXPECT_TRUE(failed(swap(*a_, {"sync", IfRevision{*second}, "4", {}}), ErrorCode::conflict));
    EXPECT_FALSE(read(*a_, "sync"));
}

TEST_P(StoreConformance, TheSameValueWrittenAgainIsAChange) {
    const auto first = put(*a_, "sync", "same");
    const auto second = put(*a_, "sync", "same");
    ASSERT_TRUE(succeeded(first) && succeeded(second));
    EXPECT_GT(*second, *first);
    EXPECT_TRUE(failed(swap(*b_, {"sync", IfRevision{*first}, "other", {}}), ErrorCode::conflict));
}

TEST_P(StoreConformance, IfValueHoldsForExactlyThisValue) {
    EXPECT_TRUE(failed(swap(*a_, {"leader", IfValue{""}, "m1", {}}), ErrorCode::conflict));
    ASSERT_TRUE(succeeded(put(*a_, "leader", "m1")));
    EXPECT_TRUE(failed(swap(*b_, {"leader", IfValue{"m"}, "m2", {}}), ErrorCode::conflict));
    EXPECT_TRUE(failed(swap(*b_, {"leader", IfValue{"m2"}, std::nullopt, {}}), ErrorCode::conflict));
    EXPECT_EQ(value(*b_, "leader"), "m1");
    EXPECT_TRUE(succeeded(swap(*b_, {"leader", IfValue{"m1"}, "m2", {}})));
    EXPECT_TRUE(succeeded(swap(*b_, {"leader", IfValue{"m2"}, std::nullopt, {}})));
    EXPECT_FALSE(read(*a_, "leader"));
}

TEST_P(StoreConformance, AConflictLeavesNoTrace) {
    const auto first = put(*a_, "config", "kept");
    ASSERT_TRUE(succeeded(first));
    const auto before = load(*a_);
    const auto lease = grant(*a_, std::chrono::seconds(30));
    ASSERT_TRUE(succeeded(lease));
    EXPECT_TRUE(failed(swap(*a_, {"config", IfAbsent{}, "x", *lease}), ErrorCode::conflict));
    EXPECT_TRUE(failed(swap(*a_, {"config", IfValue{"y"}, "x", *lease}), ErrorCode::conflict));
    EXPECT_TRUE(failed(swap(*a_, {"other", IfRevision{*first}, "x", *lease}), ErrorCode::conflict));
    EXPECT_TRUE(failed(swap(*a_, {"config", IfRevision{Revision(first->value() + 1)}, std::nullopt, {}}),
                       ErrorCode::conflict));
    const auto after = load(*b_);
    ASSERT_TRUE(succeeded(before) && succeeded(after));
    EXPECT_EQ((*before)->records, (*after)->records);
    EXPECT_TRUE(succeeded(revoke(*a_, *lease)));
    EXPECT_EQ(value(*a_, "config"), "kept");
}

TEST_P(StoreConformance, KeepsValuesAndKeysByteByByte) {
    std::string all_bytes;
    for (int i = 0; i < 256; ++i) all_bytes += static_cast<char>(i);
    std::string big;
    while (big.size() < 100'000) big += "{\"k\": \"ü\"}, " + std::to_string(big.size());
    const std::vector<std::pair<std::string, std::string>> records{
        {"members/a b", ""},      {"members/a", all_bytes},
        {"members/ab", big},      {"members/ä", "日本語"},
        {"a/b/c/", "x"},          {"a%2Fb'\"\\", "\n"},
        {"history", "[[1,2]]\n"}, {"z\xf0\x9f\x90\x98", "\"quoted\""}};
    for (const auto& [key, text] : records) ASSERT_TRUE(succeeded(put(*a_, key, text))) << key;
    const auto snapshot = load(*b_);
    ASSERT_TRUE(succeeded(snapshot));
    EXPECT_EQ((*snapshot)->records.size(), records.size());
    for (const auto& [key, text] : records) {
        ASSERT_TRUE((*snapshot)->records.contains(key)) << key;
        EXPECT_TRUE((*snapshot)->records.at(key).value == text) << key;
    }
    EXPECT_TRUE(succeeded(swap(*b_, {"members/a", IfValue{all_bytes}, std::nullopt, {}})));
    EXPECT_FALSE(read(*a_, "members/a"));
    EXPECT_EQ(value(*a_, "members/a b"), "");
    EXPECT_EQ(value(*a_, "members/ab"), big);
}

TEST_P(StoreConformance, ACallAfterItsDeadlineDoesNothing) {
    const Duration passed = std::chrono::milliseconds(-1);
    EXPECT_TRUE(failed(swap(*a_, {"late", Always{}, "x", {}}, passed), ErrorCode::timeout));
    EXPECT_FALSE(read(*b_, "late"));
}

TEST_P(StoreConformance, AnswersNobodyOnceItIsDestroyed) {
    int answers = 0;
    const Instant deadline = backend_->clock().now() + kLimit;
    a_->swap({"config", Always{}, "x", {}}, deadline, [&](auto) { ++answers; });
    a_->load(deadline, [&](auto) { ++answers; });
    a_->grant(std::chrono::seconds(5), deadline, [&](auto) { ++answers; });
    const auto watch = a_->watch([&](auto) { ++answers; });
    a_.reset();
    pass(std::chrono::milliseconds(50));
    EXPECT_EQ(answers, 0);
}

TEST_P(StoreConformance, OfTwoThatCreateTheSameRecordExactlyOneWins) {
    for (int round = 0; round < 20; ++round) {
        std::array<std::optional<Result<Revision>>, 2> answers;
        const std::string key = "leader" + std::to_string(round);
        const Instant deadline = backend_->clock().now() + kLimit;
        a_->swap({key, IfAbsent{}, "a", {}}, deadline, [&](auto result) { answers[0] = std::move(result); });
        b_->swap({key, IfAbsent{}, "b", {}}, deadline, [&](auto result) { answers[1] = std::move(result); });
        ASSERT_TRUE(run_until([&] { return answers[0] && answers[1]; }));
        ASSERT_NE(answers[0]->has_value(), answers[1]->has_value());
        const bool a_won = answers[0]->has_value();
        EXPECT_TRUE(failed(*answers[a_won ? 1 : 0], ErrorCode::conflict));
        EXPECT_EQ(value(*a_, key), a_won ? "a" : "b");
    }
}

TEST_P(StoreConformance, TwoThatCountTogetherLoseNothing) {
    constexpr int kEach = 50;
    ASSERT_TRUE(succeeded(put(*a_, "counter", "0")));
    std::array<int, 2> done{};
    std::array<std::function<void()>, 2> step;
    const std::array<Store*, 2> stores{a_.get(), b_.get()};
    const Instant deadline = backend_->clock().now() + kLimit * 3;
    for (std::size_t i = 0; i < 2; ++i)
        step[i] = [&, i] {
            if (done[i] == kEach) return;
            stores[i]->load(deadline, [&, i](Result<SnapshotPtr> snapshot) {
                ASSERT_TRUE(succeeded(snapshot));
                const Record& record = (*snapshot)->records.at("counter");
                stores[i]->swap(
                    {"counter", IfRevision{record.modified}, std::to_string(std::stoi(record.value) + 1), {}},
                    deadline, [&, i](Result<Revision> result) {
                        if (result)
                            ++done[i];
                        else
                            ASSERT_TRUE(failed(result, ErrorCode::conflict));
                        step[i]();
                    });
            });
        };
    step[0]();
    step[1]();
    ASSERT_TRUE(run_until([&] { return done[0] == kEach && done[1] == kEach; }, kLimit * 3));
    EXPECT_EQ(value(*a_, "counter"), std::to_string(2 * kEach));
}

}  // namespace pgherd
