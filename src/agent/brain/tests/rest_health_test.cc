// Health checks: one table of paths against the kinds of member.
#include <gtest/gtest.h>

#include "agent/brain/publisher.h"
#include "agent/brain/rest_bodies.h"
#include "cluster/api/cluster_status.h"
#include "cluster/patroni/records.h"
#include "lib/json/fields.h"
#include "rest_state.h"

namespace pgherd::agent {
namespace {

AgentState sync_replica(SynchronousMode mode) {
    AgentState state = replica();
    state.seen.config.synchronous_mode = mode;
    ClusterView view = three_members();
    view.sync = {MemberName("c1"), 0, {MemberName("c2")}, Revision(3)};
    show(state, view);
    return state;
}

AgentState standby_leader() {
    AgentState state = replica();
    state.published.role = Role::standby_leader;
    state.seen.config.standby_cluster = StandbyClusterSpec{};
    state.seen.lock_valid_until = kNow + std::chrono::seconds(20);
    ClusterView view = three_members();
    view.leader->name = MemberName("c2");
    show(state, view);
    return state;
}

AgentState stopped() {
    AgentState state = replica();
    state.seen.pg = {};
    state.published.state = MemberState::stopped;
    return state;
}

TEST(RestHealth, EveryPathAnswersForEveryKindOfMember) {
    struct Row {
        const char* path;
        bool primary, replica, sync, quorum, standby_leader, stopped;
    };
    const Row rows[] = {
        {"/", true, false, false, false, false, false},
        {"/primary", true, false, false, false, false, false},
        {"/read-write", true, false, false, false, false, false},
        {"/master", true, false, false, false, false, false},
        {"/leader", true, false, false, false, true, false},
        {"/standby-leader", false, false, false, false, true, false},
        {"/standby_leader", false, false, false, false, true, false},
        {"/replica", false, true, true, true, false, false},
        {"/read-only", true, true, true, true, true, false},
        {"/health", true, true, true, true, true, false},
        {"/sync", false, false, true, false, false, false},
        {"/synchronous", false, false, true, false, false, false},
        {"/quorum", false, false, false, true, false, false},
        {"/async", false, true, false, false, false, false},
        {"/asynchronous", false, true, false, false, false, false},
        {"/read-only-sync", true, false, true, false, true, false},
        {"/read-only-synchronous", true, false, true, false, true, false},
        {"/read-only-quorum", true, false, false, true, true, false},
    };
    Api a(primary()), b(replica()), c(sync_replica(SynchronousMode::on)),
        d(sync_replica(SynchronousMode::quorum)), e(standby_leader()), f(stopped());
    for (const Row& row : rows) {
        SCOPED_TRACE(row.path);
        EXPECT_EQ(a.status(row.path), row.primary ? 200 : 503) << "primary";
        EXPECT_EQ(b.status(row.path), row.replica ? 200 : 503) << "replica";
        EXPECT_EQ(c.status(row.path), row.sync ? 200 : 503) << "synchronous standby";
        EXPECT_EQ(d.status(row.path), row.quorum ? 200 : 503) << "quorum standby";
        EXPECT_EQ(e.status(row.path), row.standby_leader ? 200 : 503) << "standby leader";
        EXPECT_EQ(f.status(row.path), row.stopped ? 200 : 503) << "stopped";
    }
}

TEST(RestHealth, APrimaryWhoseLockHasRunOutIsNoPrimary) {
    Api api(primary());
    api.state.seen.lock_valid_until = kNow;
    EXPECT_EQ(api.status("/primary"), 503);
    EXPECT_EQ(api.status("/leader"), 503);
    EXPECT_EQ(api.status("/health"), 200);
}

TEST(RestHealth, ThePrimaryPassesOnlyWhileAClientCanConnectToAPrimary) {
    struct Row {
        const char* name;
        void (*change)(AgentState&);
        int primary, health, readiness;
        const char* ailment;
    };
    const Row rows[] = {
        {"waits for its promotion",
         [](AgentState& s) {
             s.published.role = Role::replica;
             s.seen.pg.in_recovery = true;
         },
         503, 200, 200, ""},
        {"is being promoted", [](AgentState& s) { s.seen.pg.in_recovery = true; }, 503, 200, 200,
         "not_promoted"},
        {"starts", [](AgentState& s) { s.published.state = MemberState::starting; }, 503, 503, 200, ""},
        {"stops", [](AgentState& s) { s.published.state = MemberState::stopping; }, 503, 503, 200, ""},
        {"recovers", [](AgentState& s) { s.seen.pg.logins = Logins::refused; }, 503, 503, 200,
         "refuses_logins"},
        {"hangs", [](AgentState& s) { s.seen.pg.logins = Logins::unanswered; }, 503, 503, 503, "hangs"},
        {"is mute", [](AgentState& s) { s.seen.pg.in_recovery.reset(); }, 503, 503, 200, "hangs"},
        {"is full", [](AgentState& s) { s.seen.pg.logins = Logins::used_up; }, 200, 200, 200,
         "connections_used_up"},
        {"has no room for its agent",
         [](AgentState& s) {
             s.seen.pg.logins = Logins::used_up;
             s.seen.pg.in_recovery.reset();
         },
         200, 503, 200, "connections_used_up"},
        {"waits for standbys",
         [](AgentState& s) {
             s.seen.pg.synchronous_standby_names = "ANY 2 (c2,c3)";
             s.commits.see(s.seen.pg, kNow);
         },
         200, 200, 200, "commits_wait"},
        {"is read-only",
         [](AgentState& s) { s.seen.config.parameters["default_transaction_read_only"] = "on"; }, 200, 200,
         200, "read_only"},
    };
    for (const Row& row : rows) {
        SCOPED_TRACE(row.name);
        Api api(primary());
        row.change(api.state);
        for (const char* path : {"/", "/primary", "/master", "/read-write"})
            EXPECT_EQ(api.status(path), row.primary) << path;
        const bool in_recovery = api.state.seen.pg.standby();
        EXPECT_EQ(api.status("/read-only"), in_recovery ? 200 : row.primary);
        EXPECT_EQ(api.status("/replica"), in_recovery ? 200 : 503);
        EXPECT_EQ(api.status("/health"), row.health);
        EXPECT_EQ(api.status("/readiness"), row.readiness);
        EXPECT_EQ(api.status("/leader"), 200);
        EXPECT_EQ(api.status("/liveness"), 200);
        EXPECT_EQ(text_in(api.json("/patroni"), "ailment"), row.ailment);
    }
}

TEST(RestHealth, AStandbyWhoseReplayStandsStillGetsNoReaders) {
    using enum ReplayObstacle;
    for (const ReplayObstacle obstacle : {readers, paused, low_limits, restore_command, unknown, delay}) {
        SCOPED_TRACE(static_cast<int>(obstacle));
        Api plain(replica()), sync(sync_replica(SynchronousMode::on)), leader(standby_leader());
        for (Api* api : {&plain, &sync, &leader}) api->state.seen.pg.replay_held = obstacle;
        const int expected = obstacle == delay ? 200 : 503;
        for (const char* path : {"/replica", "/read-only", "/async", "/readiness"})
            EXPECT_EQ(plain.status(path), expected) << path;
        EXPECT_EQ(sync.status("/sync"), expected);
        EXPECT_EQ(leader.status("/read-only"), expected);
        EXPECT_EQ(leader.status("/readiness"), 200) << "a rollout must be able to go on";
        for (const char* path : {"/health", "/liveness", "/readiness?mode=write"})
            EXPECT_EQ(plain.status(path), 200) << path;
    }
}

TEST(RestHealth, AStandbyWithoutAPrimaryStillServesReaders) {
    Api api(replica());
    api.state.seen.pg.receiver.reset();
    api.state.published.replication_state = "";
    api.state.seen.pg.replay_held = ReplayObstacle::unknown;  // half a record has arrived
    EXPECT_EQ(api.status("/replica"), 200);
}

TEST(RestHealth, PoolersLearnFromTheRecordThatAStandbyIsUnfitForReaders) {
    for (const bool held : {false, true}) {
        AgentState standby = replica();
        if (held) standby.seen.pg.replay_held = ReplayObstacle::readers;
        ClusterView view = three_members();
        const MemberName name("c2");
        view.members[name] = *parse_member(name, write_member(describe_member(standby, {})));
        Api api(primary());
        show(api.state, view);
        const auto cluster = from_json_as<pgherd::api::ClusterStatus>(Json(api.json("/cluster")));
        EXPECT_EQ(cluster.members.at(1).takes_readers(), !held);
        EXPECT_TRUE(api.ask("GET", "/metrics").body.contains(held ? "\"replay\"} 1" : "\"replay\"} 0"));
    }
}

TEST(RestHealth, WhateverNeedsAPersonIsShownEverywhere) {
    for (const std::string topic : {"agent", "accounts", "slots"}) {
        Api api(primary());
        const std::string mark = mark_of(api.state);
        api.state.decision = {.text = "Act.", .needs_operator = topic == "agent"};
        if (topic == "accounts") api.state.seen.pg.troubles[topic] = "Act.";
        if (topic == "slots") api.state.troubles[topic] = "Act.";
        const JsonObject body = api.json("/patroni");
        EXPECT_EQ(text_in(body, "needs_operator"), "Act.");
        EXPECT_EQ(object_or_empty(body, "troubles"), (JsonObject{{topic, "Act."}}));
        EXPECT_TRUE(
            api.ask("GET", "/metrics").body.contains(R"(pgherd_needs_operator{scope="demo",name="c1"} 1)"));
        EXPECT_NE(mark_of(api.state), mark);
    }
}

TEST(RestHealth, AlterSystemDoesNotGiveUpSynchronousCommitsUnnoticed) {
    struct Row {
        SynchronousMode mode;
        const char* altered;
        bool told;
    };
    for (const Row& row :
         {Row{SynchronousMode::quorum, "off", true}, Row{SynchronousMode::on, "local", true},
          Row{SynchronousMode::on, "remote_apply", false}, Row{SynchronousMode::off, "off", false}}) {
        Api api(primary());
        api.state.seen.config.synchronous_mode = row.mode;
        api.state.seen.config.parameters["synchronous_commit"] = "off";
        EXPECT_FALSE(api.json("/patroni").contains("troubles"));
        api.state.seen.pg.altered["synchronous_commit"] = row.altered;
        EXPECT_EQ(api.json("/patroni").contains("troubles"), row.told) << row.altered;
    }
}

TEST(RestHealth, LagCountsReplayedBytesAndUnderstandsUnits) {
    Api api(replica());
    EXPECT_EQ(api.status("/replica?lag=16"), 200);
    EXPECT_EQ(api.status("/replica?lag=15"), 503);
    EXPECT_EQ(api.status("/replica?lag=1kB"), 200);
    EXPECT_EQ(api.status("/replica?lag=nonsense"), 200);
    EXPECT_EQ(api.status("/async?lag=0"), 503);
    EXPECT_EQ(api.status("/read-only?lag=0"), 503);
}

TEST(RestHealth, AReplicaMayBeAskedForItsReplicationState) {
    Api api(replica());
    EXPECT_EQ(api.status("/replica?replication_state=streaming"), 200);
    api.state.published.replication_state = "in archive recovery";
    EXPECT_EQ(api.status("/replica?replication_state=streaming"), 503);
}

TEST(RestHealth, ATagThatForbidsLoadHidesAReplica) {
    Api api(replica());
    api.state.config.tags.noloadbalance = true;
    EXPECT_EQ(api.status("/replica"), 503);
    EXPECT_EQ(api.status("/health"), 200);
}

TEST(RestHealth, TagsInTheQueryMustMatchExceptForLeaders) {
    Api api(replica());
    api.state.config.tags.all = {{"clonefrom", true}, {"zone", "a"}, {"weight", 5}};
    EXPECT_EQ(api.status("/replica?tag_zone=a&tag_clonefrom=true&tag_weight=5"), 200);
    EXPECT_EQ(api.status("/replica?tag_zone=b"), 503);
    EXPECT_EQ(api.status("/replica?tag_unknown=1"), 503);
    EXPECT_EQ(Api(primary()).status("/primary?tag_zone=b"), 200);
}

TEST(RestHealth, ASilentStewardIsShownAsFailing) {
    Api api(primary());
    api.state.steward.report = {{{.name = "backup", .state = pgherd::api::DutyState::well}}};
    api.state.steward_reported = api.state.seen.now - std::chrono::seconds(30);
    EXPECT_FALSE(steward_report(api.state).duty("steward").fails());
    api.state.seen.now += std::chrono::seconds(11);
    EXPECT_TRUE(steward_report(api.state).duty("steward").fails());
}

TEST(RestHealth, TheMarkChangesWithWhatPeopleAreShown) {
    Api api(primary());
    std::string mark = mark_of(api.state);
    const auto has_changed = [&] {
        const bool changed = api.status("/mark?is=" + mark) == 503;
        mark = mark_of(api.state);
        return changed;
    };
    const auto report = [&](const char* state, const char* text) {
        from_json(JsonObject{{"backup", JsonObject{{"state", state}, {"text", text}}}},
                  api.state.steward.report);
    };
    const auto change_cluster = [&](const auto& change) {
        ClusterView view = *api.state.seen.cluster;
        change(view);
        api.state.seen.cluster = std::make_shared<const ClusterView>(std::move(view));
    };
    EXPECT_EQ(api.status("/mark"), 200);
    report("well", "3 backups");
    EXPECT_FALSE(has_changed());
    report("failing", "the bucket is away");
    EXPECT_TRUE(has_changed());
    report("failing", "the key is wrong");
    EXPECT_TRUE(has_changed());
    change_cluster([](ClusterView& view) { view.members.rbegin()->second.xlog_location = Lsn{12345}; });
    EXPECT_FALSE(has_changed());
    change_cluster([](ClusterView& view) { view.members.erase(view.members.rbegin()->first); });
    EXPECT_TRUE(has_changed());
    api.state.seen.pulse = ha::Pulse::missed;
    EXPECT_TRUE(has_changed());
    api.state.seen.store_ok = false;
    EXPECT_TRUE(has_changed());
    change_cluster([](ClusterView& view) { view.leader.reset(); });
    EXPECT_TRUE(has_changed());
    api.state.decision.needs_operator = true;
    EXPECT_TRUE(has_changed());
}

TEST(RestHealth, InAPauseWithoutAStoreTheRoleOfPostgresDecides) {
    Api api(primary());
    api.state.seen.cluster = nullptr;
    EXPECT_EQ(api.status("/primary"), 503);
    api.state.seen.config.pause = true;
    EXPECT_EQ(api.status("/primary"), 200);
}

TEST(RestHealth, LivenessEndsWhenNothingHasBeenDecidedForTheTimeOfALease) {
    Api leader(primary()), standby(replica());
    EXPECT_EQ(leader.status("/liveness"), 200);
    for (Api* api : {&leader, &standby}) api->state.seen.now = kNow + std::chrono::seconds(40);
    EXPECT_EQ(leader.status("/liveness"), 503);
    EXPECT_EQ(standby.status("/liveness"), 200);
    leader.state.seen.config.pause = true;
    EXPECT_EQ(leader.status("/liveness"), 200);
    EXPECT_EQ(leader.ask("GET", "/liveness").body, "");
}

TEST(RestHealth, ReadinessWantsAReplicaThatStreamsCloseEnough) {
    EXPECT_EQ(Api(primary()).status("/readiness"), 200);
    EXPECT_EQ(Api(stopped()).status("/readiness"), 503);
    Api api(replica());
    EXPECT_EQ(api.status("/readiness"), 200);
    EXPECT_EQ(api.status("/readiness?lag=0"), 503);
    EXPECT_EQ(api.status("/readiness?lag=0&mode=write"), 200);
    api.state.published.replication_state = "";
    EXPECT_EQ(api.status("/readiness"), 503);
}

TEST(RestHealth, ReadinessWithoutAStoreNeedsWordFromTheLeader) {
    Api api(replica());
    api.state.seen.store_ok = false;
    EXPECT_EQ(api.status("/readiness"), 200) << "the receiver hears it";
    api.state.seen.pg.receiver->latest_end = {};
    EXPECT_EQ(api.status("/readiness"), 503);
    api.state.seen.failsafe_leader_until = kNow + std::chrono::seconds(5);
    EXPECT_EQ(api.status("/readiness"), 200) << "failsafe mode is active";
}

TEST(RestHealth, ALeaderThatMembersKeepWithoutTheStoreServesAsBefore) {
    Api api(primary());
    ha::Observation& seen = api.state.seen;
    seen.self.name = MemberName("c1");
    seen.store_ok = false;
    seen.lock_valid_until = kNow - std::chrono::seconds(1);
    EXPECT_EQ(api.status("/primary"), 503);
    EXPECT_EQ(api.status("/readiness"), 503);
    ClusterView view = three_members();
    for (const char* name : {"c1", "c2"}) view.failsafe[MemberName(name)] = "http://10.0.0.1:8008/patroni";
    show(api.state, view);
    seen.config.failsafe_mode = seen.failsafe_list_certain = true;
    seen.confirmations[MemberName("c2")] = {.until = kNow + std::chrono::seconds(5)};
    seen.failsafe_round_until = seen.failsafe_guarded_until = kNow + std::chrono::seconds(5);
    EXPECT_EQ(api.status("/primary"), 200);
    EXPECT_EQ(api.status("/leader"), 200);
    EXPECT_EQ(api.status("/readiness"), 200);
    EXPECT_EQ(api.status("/replica"), 503);
    seen.failsafe_vetoed = true;
    EXPECT_EQ(api.status("/primary"), 503);
}

TEST(RestHealth, HeadAndOptionsAnswerWithTheStatusAlone) {
    Api api(primary());
    api.state.config.restapi.http_extra_headers["X-Site"] = "north";
    for (const char* method : {"HEAD", "OPTIONS"}) {
        HttpResponse response = api.ask(method, "/replica");
        EXPECT_EQ(response.status, 503);
        EXPECT_EQ(response.body, "");
        EXPECT_TRUE(response.headers.empty());
    }
    EXPECT_EQ(api.ask("GET", "/primary").headers.size(), 1u);
}

TEST(RestHealth, AnUnknownPathIsNotFound) {
    EXPECT_EQ(Api(primary()).status("/x/primary"), 404);
    EXPECT_EQ(Api(primary()).status("/nothing"), 404);
}

}  // namespace
}  // namespace pgherd::agent
