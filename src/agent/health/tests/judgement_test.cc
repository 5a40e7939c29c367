// The judgement of a cluster: a table of what differs from a cluster that is well, and the problems then.
#include "agent/health/judgement.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/model/apply_delay.h"
#include "lib/base/text.h"

namespace pgherd::health {
namespace {

MemberName named(const char* name) {
    return MemberName(name);
}

// The primary a with the quorum standbys b and c-1. Nobody is asked unless a case says what it answers.
struct World {
    World() {
        for (const char* name : {"a", "b", "c-1"}) {
            Member& one = member(name);
            one.name = named(name);
            one.state = MemberState::running;
            one.role = Role::replica;
            one.replication_state = "streaming";
            one.timeline = Timeline{2};
        }
        member("a").role = Role::primary;
        member("a").replication_state = "";
        view.leader = LeaderRecord{named("a"), Revision(1), LeaseId(1)};
        view.config.emplace().synchronous_mode = SynchronousMode::quorum;
        view.sync = {named("a"), 1, {named("b"), named("c-1")}, Revision(1)};
        view.status = {.optime = Lsn{5'000'000}, .retain_slots = {"a", "b", "c_1"}};
    }
    Member& member(const char* name) { return view.members[named(name)]; }
    DynamicConfig& config() { return *view.config; }
    void ails(const char* name, Ailment ailment) { note_ailment(member(name), ailment); }
    void says(const char* name, const std::string& fields) {
        reports.insert_or_assign(named(name), api::parse_member_status("{" + fields + "}"));
    }
    // Its lease has ended, and the leader has taken it out of the synchronous set.
    void lose(const char* name) {
        view.members.erase(named(name));
        std::erase(view.sync.standbys, named(name));
    }
    void forget(const char* name, const char* slot) {
        lose(name);
        std::erase(view.status.retain_slots, slot);
    }
    void follow_another_cluster() {
        config().standby_cluster.emplace();
        member("a").role = Role::standby_leader;
        member("a").replication_state = "streaming";
        view.sync.standbys = {named("former")};
    }

    ClusterView view;
    Reports reports;
};

const std::string kPrimary = R"("state":"running","role":"primary")";
const std::string kStandby = R"("state":"running","role":"replica","replication_state":"streaming")";
const std::string kSender = R"({"state":"streaming","sync_state":"quorum"})";
const std::string kTwoSenders = R"(,"replication":[)" + kSender + "," + kSender + "]";

struct Case {
    const char* name;
    void (*change)(World&);
    const char* problems;   // "kind:member", in their order
    const char* text = "";  // a part of the first one's
};

// clang-format off
const Case kCases[] = {
    {"all is well", [](World&) {}, ""},
    {"the leader cannot reach a standby, and lists one that is gone",
     [](World& w) { w.member("a").unreachable = {"b", "d"}; }, "member_down:b", "cannot reach b at its address"},
    {"a delayed standby replays its WAL before it follows a new leader",
     [](World& w) {
         w.member("b").replication_state = "";
         w.member("b").timeline = Timeline{1};
         note_waiting_out_delay(w.member("b"));
     }, ""},
    {"all say that all is well",
     [](World& w) { w.says("a", kPrimary + kTwoSenders); w.says("b", kStandby); w.says("c-1", kStandby); }, ""},

    {"no leader", [](World& w) { w.view.leader.reset(); w.member("a").state = MemberState::stopped; },
     "no_writes: member_down:a", "no leader"},
    {"an upgrade is rehearsed", [](World& w) { w.view.upgrade.emplace(); }, ""},
    {"an upgrade has stopped everybody",
     [](World& w) { w.view.upgrade = {.phase = UpgradePhase::convert}; w.member("a").state = w.member("b").state = MemberState::stopped; },
     "no_writes:", "step 3 of 6"},
    {"no member at all", [](World& w) { w.view = {}; }, "no_writes:"},
    {"a leader without a record", [](World& w) { w.view.members.erase(named("a")); }, "no_writes:a member_gone:"},
    {"the leader starts", [](World& w) { w.member("a").state = MemberState::starting; }, "no_writes:a", "starting"},
    {"the leader is still a standby", [](World& w) { w.member("a").role = Role::replica; }, "no_writes:a", "not been promoted"},
    {"Patroni promotes", [](World& w) { w.member("a").role = Role::promoted; }, "no_writes:a", "not been promoted"},
    {"an earlier release promotes", [](World& w) { w.member("a").replay_lsn = Lsn{7}; }, "no_writes:a", "not been promoted"},
    {"an earlier release says that it is in recovery",
     [](World& w) { w.says("a", kPrimary + R"(,"xlog":{"replayed_location":7})"); }, "no_writes:a", "not been promoted"},
    {"the postmaster hangs", [](World& w) { w.ails("a", Ailment::hangs); }, "no_writes:a", "not responding"},
    {"Patroni gets no answer", [](World& w) { w.says("a", R"("state":"unknown","role":"primary")"); }, "no_writes:a", "not responding"},
    {"connections are used up", [](World& w) { w.says("a", kPrimary + R"(,"ailment":"connections_used_up")"); },
     "no_writes:a", "max_connections"},
    {"a later release knows another ailment", [](World& w) { w.says("a", kPrimary + R"(,"ailment":"new")"); }, "no_writes:a"},
    {"the record still has an ailment that is over",
     [](World& w) { w.ails("a", Ailment::hangs); w.says("a", kPrimary + kTwoSenders); }, ""},
    {"Patroni's commits wait", [](World& w) { w.says("a", kPrimary); }, "no_writes:a", "Commits on a are waiting"},
    {"strict mode waits without a synchronous set",
     [](World& w) { w.forget("b", "b"); w.forget("c-1", "c_1"); w.config().synchronous_mode_strict = true; w.says("a", kPrimary); },
     "no_writes:a"},

    {"a standby is stopped", [](World& w) { w.member("b").state = MemberState::stopped; }, "member_down:b", "stopped"},
    {"a standby says that it starts", [](World& w) { w.says("b", R"("state":"starting","role":"replica")"); }, "member_down:b"},
    {"a standby hangs", [](World& w) { w.ails("b", Ailment::hangs); }, "member_down:b"},
    {"a second primary", [](World& w) { w.member("b").role = Role::primary; }, "member_down:b", "not the leader"},
    {"a standby does not stream", [](World& w) { w.member("b").replication_state = ""; }, "not_streaming:b"},
    {"a standby lives on the archive", [](World& w) { w.member("b").replication_state = "in archive recovery"; },
     "not_streaming:b", "archive"},
    {"a standby is meant to live on the archive",
     [](World& w) { w.member("b").replication_state = "in archive recovery"; w.member("b").tags.nostream = true; }, ""},
    {"a standby streams an old timeline", [](World& w) { w.member("b").timeline = Timeline{1}; }, "not_streaming:b"},
    {"the leader misses a receiver", [](World& w) { w.says("a", kPrimary + R"(,"replication":[)" + kSender + "]"); },
     "not_streaming:a", "1 of the 2"},
    {"a standby streams from another one",
     [](World& w) { w.member("b").tags.replicatefrom = named("c-1"); w.says("a", kPrimary + R"(,"replication":[)" + kSender + "]"); }, ""},
    {"a reader blocks replay", [](World& w) { w.ails("b", Ailment::replay_blocked); }, "replay:b", "Cancel the query"},
    {"Patroni's replay is paused", [](World& w) { w.says("b", kStandby + R"(,"xlog":{"paused":true})"); }, "replay:b", "resume"},

    {"a record has ended with its lease", [](World& w) { w.lose("c-1"); }, "member_gone:", "slot c_1 is missing"},
    {"the synchronous set still has its name", [](World& w) { w.view.members.erase(named("c-1")); }, "member_gone:c-1"},
    {"only the failsafe list has its name",
     [](World& w) { w.forget("b", "b"); w.config().failsafe_mode = true; w.view.failsafe[named("b")] = ""; }, "member_gone:b"},
    {"a failsafe list that nobody keeps", [](World& w) { w.view.failsafe[named("former")] = ""; }, ""},
    {"a removed member is forgotten", [](World& w) { w.forget("b", "b"); }, ""},
    {"the configuration still counts it", [](World& w) { w.forget("b", "b"); w.config().document["members"] = 3; },
     "member_gone:", "--set members=2"},
    {"more members than it counts", [](World& w) { w.config().document["members"] = 2; }, ""},
    {"a single member", [](World& w) { w.forget("b", "b"); w.forget("c-1", "c_1"); w.says("a", kPrimary); }, ""},

    {"all standbys are gone", [](World& w) { w.lose("b"); w.lose("c-1"); }, "member_gone: member_gone: no_successor:"},
    {"all standbys have been gone for long",
     [](World& w) { w.forget("b", "b"); w.forget("c-1", "c_1"); w.config().document["members"] = 3; }, "member_gone: no_successor:"},
    {"no standby may lead", [](World& w) { w.member("b").tags.nofailover = true; w.member("c-1").tags.failover_priority = 0; },
     "no_successor:", "tags"},
    {"one standby may lead", [](World& w) { w.member("b").tags.nofailover = true; }, ""},
    {"no standby is synchronous", [](World& w) { w.view.sync.standbys.clear(); }, "no_successor:", "synchronous"},
    {"asynchronous standbys lag",
     [](World& w) {
         w.config().synchronous_mode = SynchronousMode::off;
         for (const char* name : {"b", "c-1"}) w.says(name, kStandby + R"(,"xlog":{"received_location":9})");
     }, "no_successor:", "maximum_lag_on_failover"},
    {"one asynchronous standby is close",
     [](World& w) {
         w.config().synchronous_mode = SynchronousMode::off;
         w.says("b", kStandby + R"(,"xlog":{"received_location":9})");
         w.says("c-1", kStandby + R"(,"xlog":{"received_location":4999999})");
     }, ""},
    {"a pause", [](World& w) { w.config().pause = true; }, "paused:", "resume"},

    {"a standby cluster", [](World& w) { w.follow_another_cluster(); }, ""},
    {"a standby cluster follows the archive",
     [](World& w) { w.follow_another_cluster(); w.member("a").replication_state = "in archive recovery"; }, ""},
    {"a standby cluster gets no WAL", [](World& w) { w.follow_another_cluster(); w.member("a").replication_state = ""; },
     "not_streaming:a"},
    {"a standby leader does not replay", [](World& w) { w.follow_another_cluster(); w.ails("a", Ailment::replay_paused); }, "replay:a"},
    {"a standby cluster still has a primary", [](World& w) { w.follow_another_cluster(); w.member("a").role = Role::primary; },
     "no_writes:a"},

    {"a member has lost the store", [](World& w) { w.says("b", kStandby + R"(,"store_unreachable":true)"); }, "store:b"},
    {"Patroni is in failsafe mode", [](World& w) { w.says("a", kPrimary + kTwoSenders + R"(,"failsafe_mode_is_active":true)"); }, "store:a"},
    {"an invalid configuration", [](World& w) { w.view.config.reset(); w.view.config_error = "ttl"; }, "store:"},
    {"a member does not answer", [](World& w) { w.reports.emplace(named("b"), fail("refused")); }, "no_answer:b", "refused"},
    {"the leader does not answer", [](World& w) { w.reports.emplace(named("a"), fail("refused")); }, "no_answer:a"},
    {"something else answers", [](World& w) { w.says("b", R"("hello":1)"); }, "no_answer:b"},
    {"a standby does not hear the leader", [](World& w) { w.says("b", kStandby + R"(,"leader_missed":1)"); }, "no_answer:b"},
    {"another member answers", [](World& w) { w.says("b", kStandby + R"(,"patroni":{"name":"z"})"); }, "disagreement:b"},
    {"a member knows no leader", [](World& w) { w.says("b", kStandby + R"(,"cluster_unlocked":true)"); }, "disagreement:b"},
    {"a restored store names a former leader",
     [](World& w) { w.says("a", kStandby); w.says("b", kPrimary); },
     "no_writes:a disagreement:a disagreement:b member_down:b"},
};
// clang-format on

TEST(Judgement, SaysHowToStartAServerDuringAPause) {
    World world;
    world.member("b").state = MemberState::stopped;
    world.config().pause = true;
    EXPECT_TRUE(judge(world.view, {}).front().hint.contains("`pgherd ctl restart b`"));
}

TEST(Judgement, NamesEveryProblemAndNoOther) {
    for (const Case& one : kCases) {
        World world;
        one.change(world);
        const std::vector<Problem> problems = judge(world.view, world.reports);
        std::vector<std::string> found;
        for (const Problem& each : problems) {
            found.push_back(fmt::format("{}:{}", to_string(each.kind), each.member.text()));
            EXPECT_TRUE(each.text.ends_with('.') && each.hint.ends_with('.')) << each.with_hint();
        }
        EXPECT_EQ(join(found, " "), one.problems) << one.name;
        if (!problems.empty()) EXPECT_TRUE(problems[0].with_hint().contains(one.text)) << problems[0].text;
    }
}

TEST(Judgement, AChangeOfTheLeaderIsOverWhenWaitingWouldChangeNothing) {
    for (const auto& [ailment, over] : {std::pair{Ailment::none, true},
                                        {Ailment::not_promoted, false},
                                        {Ailment::commits_wait, false},
                                        {Ailment::hangs, false},
                                        {Ailment::connections_used_up, true},
                                        {Ailment::read_only, true}}) {
        World world;
        world.ails("a", ailment);
        EXPECT_EQ(change_is_over(world.view), over) << to_string(ailment);
        world.member("a").role = Role::replica;
        EXPECT_FALSE(change_is_over(world.view)) << to_string(ailment);
    }
}

}  // namespace
}  // namespace pgherd::health
