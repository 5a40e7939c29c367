#include "sim/director.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/assert.h"
#include "lib/base/text.h"
#include "sim/upgrade_operator.h"

namespace pgherd::sim {

namespace {

constexpr std::array<std::string_view, 5> kCast{"first", "second", "third", "fourth", "fifth"};

// Whether the judge may expect a member to answer afterwards.
enum class Effect { none, disturbs, calms };

struct Verb {
    std::string_view name;
    std::size_t names;
    Effect effect;
    void (*perform)(Director&, const Director::Names&);
};

using Names = Director::Names;

constexpr Verb kVerbs[] = {
    {"cut", 2, Effect::disturbs, [](Director& d, const Names& n) { d.cut(n); }},
    {"heal", 2, Effect::calms, [](Director& d, const Names& n) { d.heal(n); }},
    {"isolate", 1, Effect::disturbs, [](Director& d, const Names& n) { d.isolate(n); }},
    {"power-off", 1, Effect::disturbs, [](Director& d, const Names& n) { d.member(n[0]).power_off(); }},
    {"power-on", 1, Effect::calms, [](Director& d, const Names& n) { d.member(n[0]).power_on(); }},
    {"shut-down", 1, Effect::disturbs, [](Director& d, const Names& n) { d.member(n[0]).shut_down(); }},
    {"ended", 1, Effect::none, [](Director& d, const Names& n) { d.check_ended(n[0]); }},
    {"kill-postmaster", 1, Effect::disturbs,
     [](Director& d, const Names& n) { d.member(n[0]).server().kill_postmaster(); }},
    {"crash-process", 1, Effect::disturbs,
     [](Director& d, const Names& n) { d.member(n[0]).server().crash_process(); }},
    {"bulk-write", 1, Effect::none,
     [](Director& d, const Names& n) { d.member(n[0]).server().write_in_bulk(); }},
    {"nothing-lost", 0, Effect::none, [](Director& d, const Names&) { d.check_nothing_lost(); }},
    {"kill-brain", 1, Effect::disturbs, [](Director& d, const Names& n) { d.member(n[0]).kill_brain(); }},
    {"kill-guard", 1, Effect::disturbs, [](Director& d, const Names& n) { d.member(n[0]).kill_guard(); }},
    {"stop-brain", 1, Effect::disturbs, [](Director& d, const Names& n) { d.member(n[0]).stop_brain(); }},
    {"continue-brain", 1, Effect::calms,
     [](Director& d, const Names& n) { d.member(n[0]).continue_brain(); }},
    {"pause", 1, Effect::none, [](Director& d, const Names& n) { d.config(n[0], {{"pause", true}}); }},
    {"resume", 1, Effect::none, [](Director& d, const Names& n) { d.config(n[0], {{"pause", nullptr}}); }},
    {"force-resume", 1, Effect::none, [](Director& d, const Names& n) { d.force_resume(n[0]); }},
    {"synchronous", 2, Effect::none,
     [](Director& d, const Names& n) { d.config(n[0], {{"synchronous_mode", n[1] == "on"}}); }},
    {"promote-cluster", 1, Effect::none,
     [](Director& d, const Names& n) { d.config(n[0], {{"standby_cluster", nullptr}}); }},
    {"demote-cluster", 1, Effect::none, [](Director& d, const Names& n) { d.demote_cluster(n[0]); }},
    {"does-not-lead", 1, Effect::none, [](Director& d, const Names& n) { d.check_does_not_lead(n[0]); }},
    {"follows", 2, Effect::none, [](Director& d, const Names& n) { d.check_follows(n[0], n[1]); }},
    {"switchover", 1, Effect::none, [](Director& d, const Names& n) { d.switchover(n[0]); }},
    {"restart", 1, Effect::none, [](Director& d, const Names& n) { d.restart(n[0]); }},
    {"reinitialize", 1, Effect::none, [](Director& d, const Names& n) { d.reinitialize(n[0]); }},
    {"restore", 1, Effect::none, [](Director& d, const Names& n) { d.restore(n[0]); }},
    {"failover", 1, Effect::none, [](Director& d, const Names& n) { d.failover(n[0]); }},
    {"writes", 1, Effect::none, [](Director& d, const Names& n) { d.check_writes(n[0]); }},
    {"delete", 1, Effect::none, [](Director& d, const Names& n) { d.remove(n[0]); }},
    {"snapshot", 0, Effect::none, [](Director& d, const Names&) { d.losses.snapshot(); }},
    {"empty-store", 0, Effect::none, [](Director& d, const Names&) { d.losses.empty(); }},
    {"restore-store", 1, Effect::none,
     [](Director& d, const Names& n) { d.losses.restore(n[0] == "bumped"); }},
    {"forget", 1, Effect::none, [](Director& d, const Names& n) { d.member(n[0]).keep_only(""); }},
    {"older-file", 1, Effect::none, [](Director& d, const Names& n) { keep_names_only(d.member(n[0])); }},
    {"calls-for-operator", 1, Effect::none, [](Director& d, const Names& n) { d.check_calls(n[0]); }},
    {"lose-disk", 1, Effect::disturbs,
     [](Director& d, const Names& n) {
         d.member(n[0]).change_disk([](Server& server) { server.lose_disk(); });
     }},
    {"lose-wal", 2, Effect::none,
     [](Director& d, const Names& n) { d.disks.cut_wal(d.member(n[0]).server(), parse_uint(n[1]).value()); }},
    {"snapshot-disk", 1, Effect::none,
     [](Director& d, const Names& n) { d.disks.snapshot(d.member(n[0]).server()); }},
    {"restore-disk", 1, Effect::none,
     [](Director& d, const Names& n) { d.disks.go_back_to_snapshot(d.member(n[0]).server()); }},
    {"other-system", 1, Effect::disturbs,
     [](Director& d, const Names& n) {
         d.member(n[0]).change_disk([](Server& server) { server.put_disk_of_another_system(); });
     }},
    {"foreign-directory", 1, Effect::disturbs,
     [](Director& d, const Names& n) {
         d.member(n[0]).change_disk([](Server& server) { server.put_foreign_directory(); });
     }},
    {"blind", 1, Effect::none, [](Director& d, const Names& n) { d.member(n[0]).server().blind(true); }},
    {"sighted", 1, Effect::none, [](Director& d, const Names& n) { d.member(n[0]).server().blind(false); }},
    {"watchdog-missing", 1, Effect::disturbs,
     [](Director& d, const Names& n) { d.member(n[0]).server().refuse_deadlines(true); }},
    {"watchdog-back", 1, Effect::calms,
     [](Director& d, const Names& n) { d.member(n[0]).server().refuse_deadlines(false); }},
    {"fill-disk", 1, Effect::disturbs,
     [](Director& d, const Names& n) { d.member(n[0]).server().fill(true); }},
    {"free-disk", 1, Effect::calms, [](Director& d, const Names& n) { d.member(n[0]).server().fill(false); }},
    {"stall-watch", 1, Effect::none, [](Director& d, const Names& n) { d.stall_watch(n[0]); }},
    {"read-only", 1, Effect::disturbs, [](Director& d, const Names& n) { d.let_write(n[0], false); }},
    {"writable", 1, Effect::calms, [](Director& d, const Names& n) { d.let_write(n[0], true); }},
    {"take-address", 2, Effect::disturbs, [](Director& d, const Names& n) { d.take_address(n[0], n[1]); }},
    {"lose-address", 1, Effect::disturbs, [](Director& d, const Names& n) { d.lose_address(n[0]); }},
    {"break", 1, Effect::disturbs,
     [](Director& d, const Names& n) { d.member(n[0]).server().let_start(false); }},
    {"repair", 1, Effect::calms,
     [](Director& d, const Names& n) { d.member(n[0]).server().let_start(true); }},
    {"replays-slowly", 1, Effect::none,
     [](Director& d, const Names& n) { d.member(n[0]).server().replay_slowly(); }},
    {"stranger", 2, Effect::none,  // receives from the one, under the name of the other
     [](Director& d, const Names& n) {
         d.member(n[0]).server().let_stranger_receive(d.member(n[1]).server().name());
     }},
    {"long-reader", 1, Effect::none,
     [](Director& d, const Names& n) { d.member(n[0]).server().hold_replay(ReplayObstacle::readers); }},
    {"hang-replay", 1, Effect::disturbs,
     [](Director& d, const Names& n) { d.member(n[0]).server().hold_replay(ReplayObstacle::unknown); }},
    {"hang-postmaster", 1, Effect::disturbs,
     [](Director& d, const Names& n) { d.member(n[0]).server().hang_postmaster(); }},
    {"fail-next", 1, Effect::none,
     [](Director& d, const Names& n) { d.member(n[0]).server().fail_next_operation(); }},
    {"upgrade", 1, Effect::none, [](Director& d, const Names& n) { d.upgrade(n[0]); }},
    {"cancel-upgrade", 1, Effect::none, [](Director& d, const Names& n) { d.cancel_upgrade(n[0]); }},
    {"runs", 2, Effect::none, [](Director& d, const Names& n) { d.check_runs(n[0], n[1]); }},
    {"break-new-version", 1, Effect::none,
     [](Director& d, const Names& n) { d.member(n[0]).server().let_new_version_start(false); }},
};

}  // namespace

Status check_event(const ScenarioEvent& event) {
    const auto verb = std::ranges::find(kVerbs, event.verb, &Verb::name);
    if (verb == std::end(kVerbs)) return fail("\"" + event.verb + "\" is unknown");
    if (verb->names != event.names.size())
        return fail(fmt::format("{} takes {} names", event.verb, verb->names));
    return {};
}

void Director::start() {
    const auto leader = cluster_.judge.leader();
    PGHERD_ASSERT(leader.has_value(), "a scenario begins with a leader");
    cast_.push_back(static_cast<std::size_t>(*leader));
    for (std::size_t i = 0; i < cluster_.members.size(); ++i)
        if (i != cast_.front()) cast_.push_back(i);
    for (const auto& event : scenario_.events)
        if (event.at && !event.phase)
            cluster_.world.clock.after(*event.at, [this, &event] { perform(event); });
    cluster_.judge.on_upgrade = [this](UpgradePhase phase) {
        if (!phases_.insert(phase).second) return;
        for (const auto& event : scenario_.events)
            if (event.phase == phase)
                cluster_.world.clock.after(*event.at, [this, &event] { perform(event); });
    };
    cluster_.judge.on_promoting = [this](int promoting) {
        new_leader_ = static_cast<std::size_t>(promoting);
        // The model is in the middle of a promotion, so the events come right after it.
        for (const auto& event : scenario_.events)
            if (!event.at) cluster_.world.clock.after({}, [this, &event] { perform(event); });
    };
    cluster_.world.clock.after(scenario_.until, [this] {
        cluster_.judge.on_promoting = nullptr;
        check_phases();
    });
}

void Director::check_phases() {
    for (const auto& event : scenario_.events)
        if (event.phase && !phases_.contains(*event.phase))
            cluster_.judge.violation(
                "who may go on goes on",
                fmt::format("no upgrade has reached the phase {}", to_string(*event.phase)));
}

std::size_t Director::index(const std::string& name) const {
    if (name == "store") return static_cast<std::size_t>(cluster_.world.network.store());
    if (name == "remote") return cluster_.members.size();
    if (name == "new") return new_leader_;
    if (name == "leader") return static_cast<std::size_t>(cluster_.judge.leader().value_or(0));
    if (name == "synchronous" || name == "asynchronous") {
        for (const auto member : cast_)
            if (member != cast_.front() &&
                synchronous_.contains(MemberName(cluster_.members[member]->server().name())) ==
                    (name == "synchronous"))
                return member;
        PGHERD_ASSERT(false, "no such member in the synchronous set");
    }
    const auto role = static_cast<std::size_t>(std::ranges::find(kCast, name) - kCast.begin());
    PGHERD_ASSERT(role < cast_.size(), "no such member in this scenario");
    return cast_[role];
}

void Director::perform(const ScenarioEvent& event) {
    if (synchronous_.standbys.empty()) synchronous_ = cluster_.judge.synchronous();
    cluster_.world.trace.note(Trace::kNobody, "SCENARIO", event.names.size(), [&] {
        std::string text = event.verb;
        for (const auto& name : event.names) text += " " + name;
        return text;
    });
    const Verb& verb = *std::ranges::find(kVerbs, event.verb, &Verb::name);
    verb.perform(*this, event.names);
    if (verb.effect == Effect::none) return;
    for (const auto& name : event.names)
        if (const auto at = index(name); at < cluster_.members.size()) {
            if (verb.effect == Effect::disturbs)
                cluster_.judge.disturbed(static_cast<int>(at));
            else
                cluster_.judge.calm(static_cast<int>(at));
        }
}

void Director::cut(const Names& names) {
    const int a = static_cast<int>(index(names[0])), b = static_cast<int>(index(names[1]));
    cluster_.world.network.cut(a, b);
    cluster_.world.network.cut(b, a);
}

void Director::heal(const Names& names) {
    const int a = static_cast<int>(index(names[0])), b = static_cast<int>(index(names[1]));
    cluster_.world.network.heal(a, b);
    cluster_.world.network.heal(b, a);
}

void Director::isolate(const Names& names) {
    for (std::size_t i = 1; i < cast_.size(); ++i)
        if (index(names[0]) != cast_[i]) cut({names[0], std::string(kCast[i])});
    if (index(names[0]) != cast_[0]) cut({names[0], "first"});
    cut({names[0], "store"});
}

void Director::config(const std::string& at, JsonObject patch) {
    faults_.request(static_cast<int>(index(at)), "PATCH", "/config", patch);
}

void Director::force_resume(const std::string& at) {
    faults_.request(static_cast<int>(index(at)), "PATCH", "/config?force", {{"pause", nullptr}});
}

void Director::remove(const std::string& key) {
    const auto& stalled = cluster_.health.watch_stalled_until;
    if (key == "leader") cluster_.judge.lock_deleted(stalled.empty());
    static_cast<void>(store_.swap({key, Always{}, std::nullopt, {}}));
}

void Director::stall_watch(const std::string& name) {
    auto& until = cluster_.health.watch_stalled_until;
    until.resize(cluster_.members.size());
    until[index(name)] = Instant::max();
}

void Director::let_write(const std::string& name, bool may) {
    auto& readers = cluster_.health.readers;
    if (may)
        readers.erase(static_cast<int>(index(name)));
    else
        readers.insert(static_cast<int>(index(name)));
}

void Director::take_address(const std::string& of, const std::string& by) {
    cluster_.world.network.give_address(static_cast<int>(index(of)), static_cast<int>(index(by)));
}

void Director::lose_address(const std::string& of) {
    cluster_.world.network.give_address(static_cast<int>(index(of)), Network::kNobody);
}

void Director::failover(const std::string& candidate) {
    const auto i = static_cast<int>(index(candidate));
    faults_.request(i, "POST", "/failover", {{"candidate", member(candidate).server().name()}});
}

void Director::check_writes(const std::string& name) {
    const auto i = static_cast<int>(index(name));
    const bool lately =
        cluster_.world.clock.now() - cluster_.judge.last_acknowledged(i) <= std::chrono::seconds(2);
    if (!lately || !member(name).server().writable())
        cluster_.judge.violation("who may go on goes on", member(name).server().name() + " takes no writes");
}

void Director::demote_cluster(const std::string& at) {
    config(at, {{"standby_cluster", scenario_.dcs.at("standby_cluster")}});
}

void Director::check_does_not_lead(const std::string& name) {
    const Server& server = member(name).server();
    if (server.as_primary() || cluster_.judge.leader() == server.member())
        cluster_.judge.violation("who has an older state does not take over", server.name() + " leads");
}

void Director::check_nothing_lost() {
    if (cluster_.judge.lost_count() > 0)
        cluster_.judge.violation("a switchover or a restart in place loses nothing", "a commit is lost");
}

void Director::check_follows(const std::string& standby, const std::string& source) {
    const Server& server = member(standby).server();
    if (server.source() != cluster_.world.servers[index(source)])
        cluster_.judge.violation(
            "standbys follow whom they should",
            fmt::format("{} does not follow the {}: {}", server.name(), source, server.describe()));
}

void Director::check_calls(const std::string& name) {
    if (!member(name).calls_for_operator())
        cluster_.judge.violation("who cannot go on says so", member(name).server().name() + " keeps quiet");
}

void Director::check_ended(const std::string& name) {
    if (member(name).on())
        cluster_.judge.violation("who is told to end ends", member(name).server().name() + " lives on");
}

void Director::reinitialize(const std::string& at) {
    faults_.request(static_cast<int>(index(at)), "POST", "/reinitialize", {});
}

// As the steward does it. What it restores beside the data directory is made in a moment here.
void Director::restore(const std::string& at) {
    const auto i = static_cast<int>(index(at));
    Server& server = member(at).server();
    faults_.request(i, "POST", "/timeline", {}, [this, i, &server](const HttpResponse& claimed) {
        const auto number = parse_uint(claimed.body);
        if (claimed.status != 200 || !number) return;
        server.put_restored({static_cast<std::uint32_t>(*number)});
        const JsonObject body{{"restored_timeline", *number}, {"timeout", 120}};
        faults_.request(i, "POST", "/restart", body, [this, &server](const HttpResponse& answer) {
            if (answer.status == 200) cluster_.judge.restored(server);
        });
    });
}

void Director::upgrade(const std::string& at) {
    ask_for_upgrade(faults_, member(at).server(), false);
}

void Director::cancel_upgrade(const std::string& at) {
    faults_.request(static_cast<int>(index(at)), "DELETE", "/upgrade", {});
}

void Director::check_runs(const std::string& name, const std::string& major) {
    const Server& server = member(name).server();
    if (server.process() != Server::Process::running || std::to_string(server.disk().major) != major)
        cluster_.judge.violation(
            "an upgrade ends on the version that its phase allows",
            fmt::format("{} has PostgreSQL {}, {}", server.name(), server.disk().major, server.describe()));
}

void Director::restart(const std::string& at) {
    faults_.request(static_cast<int>(index(at)), "POST", "/restart", {});
}

void Director::switchover(const std::string& at) {
    const auto leader = cluster_.judge.leader();
    if (leader)
        faults_.request(static_cast<int>(index(at)), "POST", "/switchover",
                        {{"leader", cluster_.members[static_cast<std::size_t>(*leader)]->server().name()}});
}

}  // namespace pgherd::sim
