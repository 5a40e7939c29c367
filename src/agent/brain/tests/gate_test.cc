#include "agent/brain/gate.h"

#include <gtest/gtest.h>

#include "rest_state.h"

namespace pgherd::agent {
namespace {

using namespace std::chrono_literals;
using api::OperationKind;

AgentState primary_that_runs(OperationKind kind) {
    AgentState state = primary();
    api::DutyReport duty{.name = std::string(api::duty_of(kind))};
    duty.orders["1"] = {.kind = kind, .state = api::OperationState::running};
    state.steward.report.duties.push_back(std::move(duty));
    state.steward_reported = state.seen.now;
    return state;
}

TEST(Gate, RefusesASwitchoverDuringARestoreButNoFailover) {
    Api api(primary_that_runs(OperationKind::restore));
    const HttpResponse refused = api.ask("POST", "/switchover", R"({"leader": "c1"})");
    EXPECT_EQ(refused.status, 409);
    EXPECT_TRUE(refused.body.starts_with("a restore is in progress")) << refused.body;
    EXPECT_EQ(api.ask("POST", "/failover", R"({"candidate": "c2"})").status, 200);
}

TEST(Gate, AStandbyKnowsTheOperationsFromTheLeadersRecord) {
    AgentState state = replica();
    ClusterView view = three_members();
    view.members.at(MemberName("c1")).operations =
        exclusive_operations(primary_that_runs(OperationKind::import));
    show(state, view);
    EXPECT_EQ(forbidding_operation(state, OperationKind::major_upgrade), OperationKind::import);
    EXPECT_EQ(forbidding_operation(state, OperationKind::switchover), std::nullopt);
}

TEST(Gate, ForgetsWhatADeadStewardHasReported) {
    AgentState state = primary_that_runs(OperationKind::restore);
    *state.steward_reported -= 41s;
    EXPECT_EQ(forbidding_operation(state, OperationKind::switchover), std::nullopt);
}

TEST(Gate, CountsAnOrderBeforeTheStewardHasListedIt) {
    AgentState state = primary_that_runs(OperationKind::backup);
    note_order(state, api::Order::of(OperationKind::restore, "2"));
    EXPECT_EQ(forbidding_operation(state, OperationKind::switchover), OperationKind::restore);
    state.steward.report.duties.at(0).orders["2"] = {.kind = OperationKind::restore,
                                                     .state = api::OperationState::failed};
    EXPECT_EQ(forbidding_operation(state, OperationKind::switchover), std::nullopt);
}

TEST(Gate, CountsAnImportWhileTheStewardReadsItsRecordAgain) {
    AgentState state = primary_that_runs(OperationKind::import);
    state.steward.report.duties.at(0).import = api::ImportStatus{.id = "1"};
    note_report(state, {});
    state.steward.report = {};
    EXPECT_EQ(forbidding_operation(state, OperationKind::site_switchover), OperationKind::import);
}

TEST(Gate, ASwitchoverHasEndedWhenTheLeaderHasChanged) {
    AgentState state = primary();
    ClusterView view = three_members();
    for (const auto& [from, forbids] : {std::pair("c1", true), std::pair("c2", false)}) {
        view.failover = FailoverRequest{.leader = MemberName(from)};
        show(state, view);
        EXPECT_EQ(forbidding_operation(state, OperationKind::restore).has_value(), forbids) << from;
    }
}

TEST(Gate, ANewLeaderWaitsBrieflyForItsStewardToLookForAnImport) {
    AgentState state = primary_that_runs(OperationKind::import_check);
    state.config.document["steward"] = JsonObject{};
    state.decision.memory.leader_since = state.seen.now - 15s;
    EXPECT_FALSE(steward_has_yet_to_report(state));
    state.decision.memory.leader_since = state.seen.now;
    EXPECT_TRUE(steward_has_yet_to_report(state));
    state.steward.report.duties.at(0).import.emplace();
    EXPECT_FALSE(steward_has_yet_to_report(state));
}

}  // namespace
}  // namespace pgherd::agent
