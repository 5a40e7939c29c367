// Seeded histories of the real import duty. history.h has the events, and world.h the two servers.
#include <gtest/gtest.h>

#include "sim/import/history.h"
#include "sim/steward/histories.h"

namespace pgherd::sim::imports {
namespace {

std::string violation_with(PlantedFault fault) {
    return first_violation([fault](std::uint64_t seed) {
        History history(seed, fault);
        history.disturb(60s);
        return history.complete();
    });
}

TEST(ImportHistories, NeverOpenBothSidesNorLoseACommitAndEndCleanly) {
    EXPECT_EQ(violation_with(PlantedFault::none), "");
}

TEST(ImportHistories, NoticeAPositionThatTheStandbysLack) {
    EXPECT_NE(violation_with(PlantedFault::ignores_standbys), "");
}

TEST(ImportHistories, NoticeSessionsThatAreNotEnded) {
    EXPECT_NE(violation_with(PlantedFault::spares_sessions), "");
}

TEST(ImportHistories, NoticeAComparisonThatFindsNothing) {
    EXPECT_NE(violation_with(PlantedFault::compares_nothing), "");
}

TEST(Import, SurvivesTheDeathOfItsStewardBeforeWithinAndAfterEachCall) {
    for (int moment = 1;; ++moment) {
        History history(1);
        history.world().fatal_moment = moment;
        ASSERT_EQ(history.complete(), "") << "killed at moment " << moment;
        ASSERT_TRUE(history.world().opened());
        if (history.world().moments < moment) break;
    }
}

TEST(Import, FollowsANewPartitionEveryTenSecondsAndCopiesNoTableTwice) {
    History history(1);
    World& world = history.world();
    SourceDatabase& shop = world.source.at("shop");
    const std::function<void()> add_partition = [&] {
        world.create_table(shop);
        world.clock.after(10s, add_partition);
    };
    add_partition();
    world.table_copy_time = 2min;
    history.order_import();
    history.wait(5min);
    world.table_copy_time = 500ms;  // The new ones are small.
    history.wait(5min);

    EXPECT_EQ(history.complete(), "");
    EXPECT_TRUE(world.opened());
    EXPECT_GT(world.times_copied.size(), 60U);
    for (const auto& [incarnation, times] : world.times_copied) EXPECT_EQ(times, 1) << "t" << incarnation;
}

TEST(Import, KeepsTheCopyOfALostSourceWhenItIsCancelled) {
    for (const bool replaced : {false, true}) {
        History history(1);
        World& world = history.world();
        history.order_import();
        history.wait(30s);
        world.lose_source(replaced);
        history.cancel(world.record().operation.id, /*forget=*/false);
        history.wait(1min);

        EXPECT_EQ(world.record().operation.state, api::OperationState::failed);
        EXPECT_EQ(history.complete(), "");
        EXPECT_TRUE(world.opened());
    }
}

TEST(Import, DeletesTheCopyOfACancelledImportWhenItsSourceAnswersAgain) {
    History history(1);
    World& world = history.world();
    history.order_import();
    history.wait(30s);
    world.source_server.restart(world.clock.now() + 1min);
    history.cancel(world.record().operation.id, /*forget=*/false);
    history.wait(50s);
    EXPECT_FALSE(world.cluster.copies.empty());
    history.wait(30s);
    EXPECT_TRUE(world.cluster.copies.empty());
    EXPECT_EQ(world.record().phase, Phase::ended);
}

TEST(Import, IsNotOpenedWithoutItsSourceBeforeItsDifferencesAreAccepted) {
    History history(1);
    World& world = history.world();
    world.create_table(world.source.at("shop"), Flaw::alien);
    history.order_import();
    history.wait(30s);
    world.lose_source(/*replace=*/false);
    history.order_cutover(/*without_source=*/true);
    history.wait(30s);

    EXPECT_TRUE(world.record().cutover.text.contains("--accept 'table t")) << world.record().cutover.text;
    EXPECT_FALSE(world.opened());
    EXPECT_EQ(history.complete(), "");
    EXPECT_TRUE(world.opened());
}

TEST(Import, WarnsOfATableThatChangesFasterThanItIsCopied) {
    History history(1);
    World& world = history.world();
    world.table_copy_time = 1min;
    history.order_import();
    for (int migration = 0; migration < 100; ++migration) {
        world.source.at("shop").tables.at("t1") = {++world.incarnations, Flaw::none, world.dice.next()};
        history.wait(20s);
    }

    EXPECT_TRUE(history.report().warning) << history.report().text;
    world.table_copy_time = 500ms;
    EXPECT_EQ(history.complete(), "");
}

TEST(Import, FailsACutoverThatWouldHaveToWaitForALongCopy) {
    History history(1);
    World& world = history.world();
    history.order_import();
    history.wait(30s);
    world.table_copy_time = 10min;
    world.create_table(world.source.at("shop"));
    history.wait(20s);
    world.table_copy_time = 500ms;
    history.order_cutover();
    history.wait(2min);

    EXPECT_EQ(world.record().cutover.state, api::OperationState::failed);
    history.wait(30min);
    EXPECT_FALSE(world.opened());
    EXPECT_EQ(history.complete(), "");
}

}  // namespace
}  // namespace pgherd::sim::imports
