#include "cluster/api/operation_client.h"

#include <vector>

#include <gtest/gtest.h>

namespace pgherd::api {
namespace {

using namespace std::chrono_literals;

// A member whose steward finishes an order three seconds after it has arrived.
struct SlowSteward final : Caller {
    Result<Reply> call(const std::string& /*member*/, const Request& request) override {
        if (now >= unreachable_from) return fail(ErrorCode::unavailable, "connection refused");
        if (request.method == "GET") return Reply{.body = write_json(StewardReport{.duties = {duty}})};
        const Order order = parse_as<Order>(request.body).value();
        if (++orders_sent <= orders_to_lose) return Reply{.status = 202};
        Operation& operation = duty.orders[order.id];
        if (order.cancels)
            operation = {.state = OperationState::failed, .text = "cancelled"};
        else if (operation.state == OperationState::waiting)
            operation = {.kind = order.kind, .state = OperationState::running, .text = "copying"};
        ends = now + 3s;
        return Reply{.status = 202};
    }
    void wait(Duration duration) override {
        now += duration;
        for (auto& [id, operation] : duty.orders)
            if (operation.open() && now >= ends) operation = {.state = OperationState::done, .text = "made"};
    }
    void show(const std::string& text) override { shown.push_back(text); }
    int interrupts() const override { return now >= interrupt_at ? 1 : 0; }

    Result<Operation> back_up() { return run_order(*this, "a", Order::of(OperationKind::backup, "b1")); }

    DutyReport duty{.name = "backup"};
    Duration now{};
    Duration ends{};
    Duration interrupt_at = Duration::max();
    Duration unreachable_from = Duration::max();
    int orders_to_lose = 0;
    int orders_sent = 0;
    std::vector<std::string> shown;
};

TEST(OperationClient, SendsAnOrderOnceAndShowsEachTextOnce) {
    SlowSteward steward;
    EXPECT_EQ(steward.back_up().value().text, "made");
    EXPECT_EQ(steward.orders_sent, 1);
    EXPECT_EQ(steward.shown, std::vector<std::string>{"copying"});
}

TEST(OperationClient, RepeatsAnOrderUntilTheStewardListsIt) {
    SlowSteward steward;
    steward.orders_to_lose = 2;
    EXPECT_TRUE(steward.back_up());
    EXPECT_EQ(steward.orders_sent, 3);
}

TEST(OperationClient, SendsNoSecretToAMemberThatCannotImport) {
    SlowSteward steward;
    Order order = Order::of(OperationKind::import, "i1");
    order.secret = {"host=old", "password"};
    EXPECT_FALSE(run_order(steward, "a", order));
    EXPECT_EQ(steward.orders_sent, 0);
    steward.duty = {.name = "import", .import = ImportStatus{}};
    EXPECT_TRUE(run_order(steward, "a", order));
}

TEST(OperationClient, CancelsTheOperationAtAnInterrupt) {
    SlowSteward steward;
    steward.interrupt_at = 1s;
    const auto outcome = steward.back_up();
    ASSERT_FALSE(outcome);
    EXPECT_EQ(outcome.error().message, "cancelled");
}

TEST(OperationClient, DoesNotReportAFailureWhenItHasOnlyLostTheMember) {
    SlowSteward steward;
    steward.unreachable_from = 1s;
    const auto outcome = steward.back_up();
    ASSERT_FALSE(outcome);
    EXPECT_EQ(outcome.error().code, ErrorCode::timeout);
}

}  // namespace
}  // namespace pgherd::api
