// Seeded histories of backups, restores, cancellations and crashes, with the real backup duty, its orders,
// and the client of `ctl` and the charm.
#include <gtest/gtest.h>

#include "cluster/api/operation_client.h"
#include "sim/steward/backup_world.h"
#include "sim/steward/histories.h"
#include "sim/steward/process.h"

namespace pgherd::sim {
namespace {

using namespace std::chrono_literals;
using api::OperationKind;
using api::OperationState;

constexpr int kCommands = 3;  // that one user runs in turn, while others send orders without waiting
constexpr Duration kCalmsDown = 60s;
constexpr Duration kUsersPatience = 20min;

class BackupHistory final : public api::Caller {
  public:
    BackupHistory(std::uint64_t seed, PlantedFault fault) : world_(seed, fault) {
        situation_.self = "a";
        situation_.primary = "a";
        situation_.care.backup.repositories["r"] = {.path = "/backups"};
        world_.primary_changed = [this] {
            send_event([primary = world_.primary](auto& now) { now.primary = primary; });
        };
    }

    std::string run() {
        start_steward();
        disturb();
        for (int command = 0; command < kCommands; ++command) run_command();
        world_.calm = true;
        wait(kCalmsDown);
        check_the_end();
        return world_.first_violation;
    }

    // --- as `ctl` reaches the agent

    Result<api::Reply> call(const std::string& /*member*/, const api::Request& request) override {
        if (!world_.agent_runs) return fail("connection refused");
        if (request.method == "GET") return api::Reply{200, write_json(report_)};
        send_order(parse_as<api::Order>(request.body).value());
        return api::Reply{202, ""};
    }
    void wait(Duration duration) override { run_for(world_.clock, steward_, duration); }
    void show(const std::string& /*text*/) override {}
    // The user gives up on an operation that never ends.
    int interrupts() const override {
        if (world_.clock.now() >= give_up_at_) return 2;
        return world_.clock.now() >= interrupt_at_ ? 1 : 0;
    }

  private:
    // Events arrive late, but in their order.
    void send_event(std::function<void(steward::Situation&)> change) {
        last_event_ = std::max(last_event_, world_.clock.now() + world_.dice.about(20ms));
        world_.clock.after(last_event_ - world_.clock.now(), [this, change = std::move(change)] {
            change(situation_);
            if (steward_) steward_->tell(situation_);
        });
    }
    void send_order(const api::Order& order) {
        trace(world_.clock, write_json(order));
        send_event([order](steward::Situation& now) { now.orders.push_back(order); });
    }

    // It has not heard of the orders that were sent while it was down.
    void start_steward() {
        situation_.orders.clear();
        steward_ = std::make_unique<StewardProcess>(world_.clock);
        steward_->tell(situation_);
        steward_->add(std::make_unique<steward::BackupDuty>(world_.ports(steward_->context())),
                      [this] { hear_report(); });
    }
    void crash_steward() {
        if (!steward_) return;
        trace(world_.clock, "the steward crashes");
        steward_.reset();
        world_.clock.after(world_.dice.about(500ms), [this] { start_steward(); });
    }

    void hear_report() {
        report_ = steward_->update().report;
        for (const api::Operation& operation : report_.operations("a")) {
            const auto before = ended_.find(operation.id);
            if (before == ended_.end())
                trace(world_.clock,
                      fmt::format("{} is {}: {}", operation.id, to_string(operation.state), operation.text));
            if (before != ended_.end() && before->second.state != operation.state)
                world_.violation(fmt::format("{} was {}, and is now {}", operation.id,
                                             to_string(before->second.state), to_string(operation.state)));
            if (!operation.open()) ended_.emplace(operation.id, operation);
        }
    }

    api::Order random_order() {
        api::Order order =
            api::Order::of(world_.dice.chance(0.6) ? OperationKind::restore : OperationKind::backup,
                           fmt::format("order-{}", orders_.size()));
        order.to = "latest";
        return orders_.emplace_back(std::move(order));
    }

    void disturb() {
        if (world_.calm) return;
        const double roll = world_.dice.unit();
        if (roll < 0.35)
            crash_steward();
        else if (roll < 0.55)
            world_.crash_agent();
        else if (roll < 0.62)
            world_.restart_postgres();
        else if (roll < 0.67 || world_.primary == "b")
            world_.change_leader();
        else if (roll < 0.8 && orders_.size() < 12)
            send_order(random_order());
        else if (!orders_.empty())
            send_order(orders_[world_.dice.below(orders_.size())].cancellation());
        world_.clock.after(world_.dice.between(100ms, 3s), [this] { disturb(); });
    }

    void run_command() {
        wait(world_.dice.between(0s, 2s));
        interrupt_at_ =
            world_.dice.chance(0.25) ? world_.clock.now() + world_.dice.between(0s, 4s) : Instant::max();
        give_up_at_ = world_.clock.now() + kUsersPatience;
        const api::Order order = random_order();
        const auto result = api::run_order(*this, "a", order);
        // With any other code, the client has said that it does not know.
        if (result || result.error().code == ErrorCode::failed)
            told_[order.id] = result ? OperationState::done : OperationState::failed;
    }

    int takeovers_of(const std::string& id) const {
        int count = 0;
        for (const auto& [timeline, order] : world_.restores)
            count += order == id && world_.served.contains(timeline) ? 1 : 0;
        return count;
    }

    void check_outcome(const api::Order& order, OperationState state, std::string_view who) {
        const int expected = order.kind == OperationKind::restore && state == OperationState::done ? 1 : 0;
        if (takeovers_of(order.id) != expected)
            world_.violation(fmt::format("{} says that {} is {}, but it has replaced the data {} times", who,
                                         order.id, to_string(state), takeovers_of(order.id)));
    }

    void check_the_end() {
        if (world_.draft || world_.beside) world_.violation("a restore has left a directory behind");
        for (const api::Operation& operation : report_.operations("a"))
            if (operation.open())
                world_.violation(fmt::format("{} never ends: {}", operation.id, operation.text));
        for (const api::Order& order : orders_) {
            if (told_.contains(order.id)) check_outcome(order, told_.at(order.id), "the client");
            const auto ended = ended_.find(order.id);
            check_outcome(order, ended == ended_.end() ? OperationState::failed : ended->second.state,
                          "the steward");
            if (ended != ended_.end() && order.kind == OperationKind::backup &&
                ended->second.state == OperationState::done && !world_.backups.contains(ended->second.backup))
                world_.violation(order.id + " is done, but the repository lacks its backup");
        }
        if (world_.primary == "a" && world_.backups.empty())
            world_.violation("the first backup is never made");
    }

    BackupWorld world_;
    steward::Situation situation_;
    Instant last_event_;
    Instant interrupt_at_ = Instant::max();
    Instant give_up_at_ = Instant::max();
    std::vector<api::Order> orders_;
    api::StewardReport report_;  // as the agent has it
    std::map<std::string, api::Operation> ended_;
    std::map<std::string, OperationState> told_;  // to the user
    std::unique_ptr<StewardProcess> steward_;
};

std::string backup_violation(PlantedFault fault) {
    return first_violation([fault](std::uint64_t seed) { return BackupHistory(seed, fault).run(); });
}

TEST(BackupHistories, EndEveryOperationAndReportWhatItHasDone) {
    EXPECT_EQ(backup_violation(PlantedFault::none), "");
}

TEST(BackupHistories, NoticeThePlantedFaults) {
    EXPECT_NE(backup_violation(PlantedFault::forgets_commitments), "");
    EXPECT_TRUE(backup_violation(PlantedFault::clears_nothing).contains("left a directory"));
}

}  // namespace
}  // namespace pgherd::sim
