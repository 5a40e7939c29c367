#include "sim/disk_losses.h"

#include <algorithm>

namespace pgherd::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

bool has_data(const Disk& disk) {
    return disk.directory == DataDirectory::valid && !disk.misplaced && !disk.unregistered;
}

}  // namespace

void DiskLosses::change_wal(Server& server, Then change) {
    Then now = [this, &server, change = std::move(change)]() mutable {
        if (!has_data(server.disk())) return;
        const Wal before = server.disk().wal;
        change();
        cluster_.judge.lost_wal(server, before);
    };
    if (server.process() == Server::Process::stopped) return now();
    server.when_down(std::move(now));
}

void DiskLosses::cut_wal(Server& server, std::size_t records) {
    change_wal(server, [this, &server, records] {
        server.cut_wal(records);
        // WAL that was lost everywhere, and then written anew, does not come back (README.md).
        if (!snapshots_[server.member()].wal.is_prefix_of(server.disk().wal))
            snapshots_.erase(server.member());
    });
}

void DiskLosses::go_back_to_snapshot(Server& server) {
    change_wal(server, [&server, disk = snapshots_[server.member()]] {
        if (has_data(disk) && disk.system_id == server.disk().system_id) server.put_disk(disk);
    });
}

void DiskLosses::strike_until(Instant until, Dice dice) {
    const Duration wait = dice.between(Duration{}, seconds(25));
    cluster_.world.clock.after(wait, [this, until, dice]() mutable {
        if (cluster_.world.clock.now() >= until) return;
        // In a pause PostgreSQL recovers by itself, and the operator is in charge.
        if (!cluster_.judge.paused()) strike(dice);
        strike_until(until, dice);
    });
    for (const auto& member : cluster_.members)
        if (dice.chance(0.5)) snapshot(member->server());
}

void DiskLosses::damage(Server& server, Dice& dice) {
    if (dice.chance(0.25)) return go_back_to_snapshot(server);
    cut_wal(server, 1 + dice.below(dice.chance(0.6) ? 5 : 300));
}

void DiskLosses::power_cycle(Member& member, Dice& dice) {
    cluster_.judge.disturbed(member.number());
    member.power_off();
    const Duration away = dice.between(milliseconds(100), dice.chance(0.5) ? seconds(3) : seconds(30));
    cluster_.world.clock.after(away, [this, &member] {
        member.power_on();
        cluster_.judge.calm(member.number());
    });
}

void DiskLosses::strike(Dice& dice) {
    const auto leader = cluster_.judge.leader();
    Member& one = *cluster_.members[leader && dice.chance(0.6) ? static_cast<std::size_t>(*leader)
                                                               : dice.below(cluster_.members.size())];
    if (dice.chance(0.4)) {
        if (one.server().process() != Server::Process::running) return;
        cluster_.judge.stumbles(one.server());
        damage(one.server(), dice);
        return one.server().kill_postmaster();
    }
    const bool everywhere = dice.chance(0.7);
    for (const auto& member : cluster_.members) {
        if (!member->on() || (!everywhere && member.get() != &one)) continue;
        power_cycle(*member, dice);
        if (member.get() == &one || dice.chance(0.3)) damage(member->server(), dice);
    }
}

bool DiskLosses::nothing_is_left() const {
    return cluster_.judge.wal_was_lost() && std::ranges::all_of(cluster_.members, [&](const auto& member) {
               const Server& server = member->server();
               return !cluster_.judge.may_lead(member->number()) || server.disk().wal.empty() ||
                      (!server.can_become_consistent() &&
                       (member->calls_for_operator() || server.process() == Server::Process::starting));
           });
}

void DiskLosses::answer_calls(Faults& faults) {
    const Instant now = cluster_.world.clock.now();
    if (now < answered_ + seconds(15) || cluster_.judge.store_is_lost()) return;
    const Server* best = nullptr;
    for (const auto& member : cluster_.members) {
        const Server& server = member->server();
        if (member->keeps_commits()) {
            answered_ = now;
            faults.request(member->number(), "POST", "/reinitialize", {{"force", true}});
        }
        if (server.standby() && cluster_.judge.may_lead(server.member()) &&
            (!best || server.end_of_wal() > best->end_of_wal()))
            best = &server;
    }
    const bool called = std::ranges::any_of(cluster_.members, &Member::calls_for_operator);
    if (!cluster_.judge.wal_was_lost() || cluster_.judge.leader() || !called || !best) return;
    answered_ = now;
    faults.request(best->member(), "POST", "/failover", {{"candidate", best->name()}});
}

}  // namespace pgherd::sim
