// What a major upgrade asks of this member, and whether it has to be given up.
#include <algorithm>

#include <fmt/format.h>

#include "agent/ha/decision.h"
#include "agent/ha/facts.h"
#include "agent/syncrep/receivers.h"
#include "lib/base/text.h"

namespace pgherd::ha {

namespace {

constexpr Duration kFirstReport = std::chrono::seconds(30);  // for a member to show that it takes part
constexpr Duration kLastWal = std::chrono::seconds(5);       // for a standby to see what it has received
constexpr Duration kStandbysStart = std::chrono::seconds(30);
constexpr Duration kStatistics = std::chrono::seconds(1);  // the rest is restored while clients go on

const UpgradeReport* report_of(const Facts& f, const MemberName& name) {
    const Member* member = f.view.member(name);
    if (member == nullptr || !member->upgrade) return nullptr;
    return member->upgrade->began == f.upgrade.record->began ? &*member->upgrade : nullptr;
}

bool has_lasted(const Facts& f, Duration duration) {
    return f.now >= f.memory.upgrade.phase_since + duration;
}

// An agent forgets its rehearsal when it is restarted.
const Rehearsal* own_rehearsal(const Observation& seen, const UpgradeRecord& upgrade) {
    return seen.rehearsal && seen.rehearsal->began == upgrade.began ? &*seen.rehearsal : nullptr;
}

std::string standby_obstacle(const Facts& f, const MemberName& name) {
    const UpgradePhase phase = f.upgrade.record->phase;
    const Member* member = f.view.member(name);
    const UpgradeReport* report = report_of(f, name);
    if (member == nullptr) return fmt::format("{} is missing.", name.text());
    if (report != nullptr && report->state == UpgradeReport::State::failed)
        return fmt::format("On {}: {}", name.text(), report->why);
    if (report == nullptr && has_lasted(f, kFirstReport))
        return fmt::format("{} is not participating. Upgrade pgherd on that member first.", name.text());
    if (phase <= UpgradePhase::stop && !member->running())
        return fmt::format("PostgreSQL is not running on {}.", name.text());
    const bool ready = report != nullptr && report->state == UpgradeReport::State::ready;
    if (phase == UpgradePhase::copy && !ready && has_lasted(f, kStandbysCopy))
        return fmt::format("{} was not ready within {}.", name.text(), to_text(kStandbysCopy));
    return {};
}

// Only before the leader has stopped its primary. Who joins later has no data, or data that is replaced.
std::string early_obstacle(const Facts& f) {
    const UpgradeRecord& upgrade = *f.upgrade.record;
    if (f.paused) return "The cluster was paused.";
    if (f.standby_cluster) return "The cluster has become a standby cluster.";
    if (upgrade.phase == UpgradePhase::rehearse ? f.down : f.down && f.seen.pg.control && !f.clean)
        return fmt::format("PostgreSQL exited on {}.", f.self().text());
    if (f.standby) return fmt::format("{} is no longer the primary.", f.self().text());
    for (const auto& [name, member] : f.view.members)
        if (name != f.self() && std::ranges::count(upgrade.standbys, name) == 0)
            return fmt::format("{} joined the cluster in the meantime.", name.text());
    return {};
}

std::string leaders_obstacle(const Facts& f) {
    const UpgradeRecord& upgrade = *f.upgrade.record;
    const Rehearsal* rehearsal = own_rehearsal(f.seen, upgrade);
    const std::string& self = f.self().text();
    if (rehearsal != nullptr && !rehearsal->refusal.empty())
        return fmt::format("On {}: {}", self, rehearsal->refusal);
    if (rehearsal == nullptr && upgrade.holds()) return fmt::format("The agent of {} was restarted.", self);
    if (!f.memory.upgrade.failure.empty()) return fmt::format("On {}: {}", self, f.memory.upgrade.failure);
    if (upgrade.phase <= UpgradePhase::stop && !f.busy)
        if (std::string why = early_obstacle(f); !why.empty()) return why;
    for (const MemberName& name : upgrade.standbys)
        if (std::string why = standby_obstacle(f, name); !why.empty()) return why;
    return {};
}

// From `switch` on, only the leader can know that the new version has written nothing.
std::string obstacle(const Facts& f) {
    const UpgradeRecord& upgrade = *f.upgrade.record;
    if (upgrade.phase == UpgradePhase::switch_over) {
        const bool unused = f.upgrade.unused || (f.upgrade.prepared && f.down && !f.busy);
        if (!f.upgrade.leads || f.upgrade.interrupted || !unused || f.memory.upgrade.failure.empty())
            return {};
        return fmt::format("On {}: {}", f.self().text(), f.memory.upgrade.failure);
    }
    if (upgrade.phase > UpgradePhase::switch_over) return {};
    if (f.upgrade.leaderless) return fmt::format("{} lost the leader lock.", upgrade.leader.text());
    return f.upgrade.leads ? leaders_obstacle(f) : "";
}

// As this primary sees it, because the synchronous set goes by that.
bool streams_from_here(const Facts& f, const MemberName& name) {
    const Member* member = f.view.member(name);
    if (member == nullptr) return true;
    const std::string application_name = syncrep::Naming{f.seen.self.qualifier, &f.view.members}.of(name);
    return member->running() && std::ranges::any_of(f.seen.pg.replication, [&](const ReplicationRow& row) {
               return row.application_name == application_name && row.streams();
           });
}

bool standbys_are_through(const Facts& f) {
    const UpgradeRecord& upgrade = *f.upgrade.record;
    const auto wanted = upgrade.phase == UpgradePhase::rehearse ? UpgradeReport::State::rehearsed
                                                                : UpgradeReport::State::ready;
    return std::ranges::all_of(upgrade.standbys, [&](const MemberName& name) {
        if (upgrade.phase == UpgradePhase::open)
            return streams_from_here(f, name) || has_lasted(f, kStandbysStart);
        const UpgradeReport* report = report_of(f, name);
        return report != nullptr && report->state == wanted;
    });
}

// A standby's remarks are left out if another member has made the same ones.
std::string rehearsal_remarks(const Facts& f) {
    const Rehearsal* own = own_rehearsal(f.seen, *f.upgrade.record);
    std::string all = own != nullptr ? own->remarks : "";
    for (const MemberName& name : f.upgrade.record->standbys)
        if (const UpgradeReport* report = report_of(f, name); report != nullptr && !all.contains(report->why))
            all += fmt::format("{}On {}: {}", all.empty() ? "" : " ", name.text(), report->why);
    return all;
}

// What is amiss if the upgrade ends now.
std::string closing_remarks(const Facts& f) {
    const UpgradeRecord& upgrade = *f.upgrade.record;
    if (f.upgrade.leaderless || f.down)
        return fmt::format("The primary on {} failed during the last step.", upgrade.leader.text());
    std::vector<std::string> behind;
    for (const MemberName& name : upgrade.standbys)
        if (f.view.member(name) == nullptr || !streams_from_here(f, name)) behind.push_back(name.text());
    if (behind.empty()) return {};
    return fmt::format("{} did not start streaming before clients were resumed.", join(behind, ", "));
}

// A standby shares its tables with the upgraded primary only if it has stopped exactly where that one has.
void judge_standby(Facts& f) {
    const UpgradeRecord& upgrade = *f.upgrade.record;
    const PostgresState& pg = f.seen.pg;
    if (upgrade.phase != UpgradePhase::convert && upgrade.phase != UpgradePhase::copy) return;
    f.upgrade.has_replayed_all = f.standby && pg.replayed > upgrade.checkpoint;
    f.upgrade.stopped_at_the_end =
        f.down && pg.control && pg.control->clean_shutdown() && pg.control->checkpoint == upgrade.checkpoint;
    const bool no_instance = pg.data != DataDirectory::valid && pg.data != DataDirectory::unreadable;
    const bool stopped_elsewhere = f.down && (pg.control || no_instance) && !f.upgrade.stopped_at_the_end;
    const bool lacks_wal = f.standby && pg.position <= upgrade.checkpoint && has_lasted(f, kLastWal);
    if (!f.busy && (stopped_elsewhere || lacks_wal) && f.memory.upgrade.failure.empty())
        f.memory.upgrade.failure = "PostgreSQL has not reached the primary's last checkpoint.";
}

// An exchange is its own inverse. So each direction needs the system identifier of the data as a proof.
void judge_data(Facts& f) {
    UpgradeFacts& u = f.upgrade;
    const auto& upgraded = f.seen.pg.upgraded;
    if (!f.data_valid || !f.system_id) return;
    u.prepared = upgraded && f.system_id == upgraded->former_system_id;
    u.switched = upgraded && f.system_id == upgraded->system_id;
    u.unused = upgraded && u.switched && upgraded->unused && f.down && !f.busy && f.seen.pg.control;
    u.lacks_statistics = u.switched && f.primary && f.seen.pg.statistics_pending;
    // A system identifier begins with the time of its creation.
    u.outdated = !f.view.initialize && f.view.era.lost && f.seen.knows_store &&
                 f.system_id->value() < f.view.era.system_id.value();
    if (!f.wrong_system || !f.view.upgrade) return;
    const auto is_former = [&](SystemId id) { return f.view.upgrade->was_upgraded_from(id); };
    u.missed = is_former(*f.system_id) || (upgraded && u.switched && is_former(upgraded->former_system_id));
}

}  // namespace

void note_upgrade(Facts& f) {
    const auto& record = f.view.upgrade;
    if (!record || !record->under_way()) return;
    f.upgrade.record = &*record;
    f.upgrade.holds = record->holds();
    UpgradeMemory& m = f.memory.upgrade;
    if (m.began != record->began) m = {.began = record->began, .phase = record->phase, .phase_since = f.now};
    if (m.phase != record->phase) m.phase_since = f.now;
    m.phase = record->phase;
    const auto& finished = f.seen.finished;
    if (!f.upgrade.holds || !finished || finished->ok || finished->at == f.memory.finished_seen) return;
    if (finished->operation == Operation::upgrade || finished->operation == Operation::start)
        m.failure = finished->error;
}

void derive_upgrade(Facts& f) {
    UpgradeFacts& u = f.upgrade;
    const auto& upgraded = f.seen.pg.upgraded;
    judge_data(f);
    if (u.record == nullptr) return;
    // The primary is down on purpose, so primary_start_timeout does not run.
    if (u.holds) f.memory.recovering_since.reset();
    const Rehearsal* rehearsal = own_rehearsal(f.seen, *u.record);
    u.leads = u.record->leader == f.self();
    u.follows = std::ranges::count(u.record->standbys, f.self()) > 0;
    u.leaderless = !f.view.led_by(u.record->leader);
    u.rehearsal_due = (u.leads || u.follows) && !u.holds && rehearsal == nullptr;
    u.rehearsed = rehearsal != nullptr && rehearsal->over && rehearsal->refusal.empty();
    u.interrupted = u.leads && u.holds && rehearsal == nullptr;
    u.ready = upgraded && upgraded->system_id == u.record->system_id;
    u.recorded = f.view.initialize == u.record->system_id && f.view.history.empty() &&
                 f.view.claim.timeline <= Timeline{1} && !f.view.claim.restored.known();
    u.statistics_first = u.lacks_statistics && !has_lasted(f, kStatistics);
    if (u.follows) judge_standby(f);
    u.obstacle = obstacle(f);
    u.standbys_are_through = u.leads && standbys_are_through(f);
    if (u.record->phase == UpgradePhase::rehearse) u.remarks = rehearsal_remarks(f);
    if (u.record->phase == UpgradePhase::open) u.remarks = closing_remarks(f);
}

std::optional<UpgradeReport> upgrade_report(const Observation& seen, const Memory& memory) {
    if (!seen.cluster) return std::nullopt;
    const auto& upgrade = seen.cluster->upgrade;
    if (!upgrade || !upgrade->under_way()) return std::nullopt;
    using State = UpgradeReport::State;
    const auto report = [&](State state, std::string why = {}) {
        return UpgradeReport{.began = upgrade->began, .state = state, .why = std::move(why)};
    };
    const Rehearsal* rehearsal = own_rehearsal(seen, *upgrade);
    if (rehearsal != nullptr && !rehearsal->refusal.empty()) return report(State::failed, rehearsal->refusal);
    if (memory.upgrade.began == upgrade->began && !memory.upgrade.failure.empty())
        return report(State::failed, memory.upgrade.failure);
    const auto& upgraded = seen.pg.upgraded;
    if (seen.pg.data == DataDirectory::valid && upgraded && upgraded->system_id == upgrade->system_id)
        return report(State::ready);
    if (rehearsal != nullptr && rehearsal->over) return report(State::rehearsed, rehearsal->remarks);
    return report(upgrade->holds() ? State::rehearsed : State::rehearsing);
}

}  // namespace pgherd::ha
