#include "sim/store_losses.h"

#include <algorithm>
#include <array>
#include <tuple>

#include <fmt/format.h>

#include "cluster/patroni/records.h"

namespace pgherd::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

ClusterView view_of_backup(const Snapshot& backup) {
    std::map<std::string, StoredRecord> records;
    for (const auto& [key, record] : backup.records)
        records[key] = {record.value, record.modified, record.lease, record.created};
    // The lock may end before anybody looks, and a bumped revision tells nothing.
    records.erase("leader");
    return parse_cluster(Revision(1'000'000'000), records);
}

}  // namespace

void StoreLosses::go_back_to(const StoreServer::Backup& backup, bool bumped) {
    cluster_.world.trace.note(Trace::kNobody, "the store goes back", backup.snapshot.records.size(), [&] {
        return fmt::format("to revision {}{}", backup.snapshot.revision.value(), bumped ? ", bumped" : "");
    });
    if (!changes_nothing(backup.snapshot)) cluster_.judge.store_lost();
    ++cluster_.health.life;
    cluster_.health.watch_stalled_until.clear();
    store_.restore(backup, bumped);
}

bool StoreLosses::changes_nothing(const Snapshot& backup) {
    const SnapshotPtr now = store_.snapshot();
    return std::ranges::all_of(std::array{"leader", "sync", "timeline", "config", "initialize", "failsafe",
                                          "failover", "era", "upgrade"},
                               [&](const char* key) {
                                   const auto then = backup.records.find(key),
                                              present = now->records.find(key);
                                   if (then == backup.records.end()) return present == now->records.end();
                                   return present != now->records.end() && then->second == present->second;
                               });
}

// To upgraded data, a backup with the former system identifier is the store of another cluster.
bool StoreLosses::everybody_can_tell(const Snapshot& backup) const {
    const ClusterView view = view_of_backup(backup);
    if (view.initialize && cluster_.judge.switching()) return false;
    return std::ranges::all_of(cluster_.members, [&](const auto& member) {
        const Recollection recalled = member->recalls();
        if (view.initialize && cluster_.judge.upgrade() && view.initialize != recalled.system_id)
            return false;
        return !recalled.empty() && !member->server().disk().misplaced && agent::outdates(recalled, view);
    });
}

void StoreLosses::strike_until(Instant until, Dice dice) {
    if (dice.chance(0.25)) next(until, dice);
}

void StoreLosses::next(Instant until, Dice dice) {
    const Duration wait = dice.between(Duration{}, seconds(10));
    cluster_.world.clock.after(wait, [this, until, dice]() mutable {
        if (cluster_.world.clock.now() >= until) return;
        if (backups_.empty() || dice.chance(0.5))
            snapshot();
        else
            strike(dice);
        next(until, dice);
    });
}

// The store is away for a while, and some agents or machines may go down with it.
void StoreLosses::strike(Dice& dice) {
    const StoreServer::Backup backup =
        dice.chance(0.25) ? StoreServer::Backup{} : backups_[dice.below(backups_.size())];
    if (!everybody_can_tell(backup.snapshot) && !changes_nothing(backup.snapshot)) return;
    go_back_to(backup, dice.chance(0.4));
    const double restarts = dice.chance(0.5) ? 0 : dice.chance(0.5) ? 0.4 : 1;
    for (const auto& member : cluster_.members) {
        cluster_.judge.disturbed(member->number());
        if (!dice.chance(restarts)) continue;
        if (dice.chance(0.5))
            member->kill_brain();
        else
            member->kill_guard();
    }
    cluster_.health.down = true;
    cluster_.world.clock.after(
        dice.between(milliseconds(10), dice.chance(0.5) ? seconds(1) : 2 * cluster_.ttl), [this] {
            cluster_.health.down = false;
            for (const auto& member : cluster_.members) cluster_.judge.calm(member->number());
        });
}

// A recalled member that has lost its data cannot tell what it knew.
void StoreLosses::answer_calls(Faults& faults) {
    for (const auto& member : cluster_.members)
        if (cluster_.judge.forgotten(member->server()))
            member->change_disk([](Server& server) { server.repair_disk(); });
    const Instant now = cluster_.world.clock.now();
    if (!cluster_.judge.store_is_lost() || now < answered_ + seconds(30)) return;
    const bool one_cannot_speak = std::ranges::any_of(cluster_.members, [&](const auto& member) {
        return member->server().disk().directory != DataDirectory::valid ||
               !member->server().can_become_consistent();
    });
    const Member* best = nullptr;
    const auto data = [](const Member& of) {
        const Server& server = of.server();  // a standby does not take over beside a primary
        return std::tuple(server.disk().wal.timeline(), server.disk().wal.size(), server.primary());
    };
    for (const auto& member : cluster_.members)
        if (member->calls_for_operator() && member->server().can_become_consistent() &&
            cluster_.judge.may_lead(member->number()) && (!best || data(*member) > data(*best)))
            best = member.get();
    if (!one_cannot_speak || !best) return;
    answered_ = now;
    faults.request(best->number(), "POST", "/failover", {{"candidate", best->server().name()}});
}

void keep_names_only(Member& member) {
    const Recollection recalled = member.recalls();
    std::string text = fmt::format("sim {}\n{}\n", recalled.system_id.value(), recalled.sync.leader.text());
    for (const MemberName& name : recalled.sync.standbys) text += name.text() + "\n";
    member.keep_only(std::move(text));
}

}  // namespace pgherd::sim
