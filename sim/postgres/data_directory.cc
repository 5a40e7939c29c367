// The operations that fill, rewind or move aside a data directory while no server runs in it.
#include <algorithm>

#include "sim/postgres/server.h"
#include "sim/postgres/server_detail.h"

namespace pgherd::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

// --- filling a directory

Status Server::may_fill() const {
    if (disk_.directory == DataDirectory::foreign) {
        world_.witness.violation(kForeign, name() + " would fill a directory that is not its own");
        return fail(ErrorCode::conflict, "the data directory is foreign");
    }
    if (process_ != Process::stopped) return fail(ErrorCode::conflict, "the server is running");
    if (disk_.directory == DataDirectory::valid)
        return fail(ErrorCode::conflict, "the data directory is not empty");
    return {};
}

void Server::bootstrap(Done<void> done) {
    if (!begin("bootstrap", done)) return;
    auto allowed = may_fill();
    if (allowed) allowed = may_lead();
    if (allowed && std::exchange(fail_next_, false)) allowed = fail("initdb failed");
    if (!allowed) return later(milliseconds(5), [this, allowed] { finish(allowed); });
    disk_ = Disk{};
    disk_.directory = DataDirectory::incomplete;
    as_primary_ = true;
    aside(world_.dice.between(milliseconds(300), milliseconds(1200)), [this] {
        disk_.system_id = SystemId{world_.last_system_id += 1 + world_.dice.below(1000)};
        append(0, true, Timeline{1});
        disk_.flushed = 1;
        disk_.checkpoint = kFirstCheckpoint;
        world_.witness.new_timeline(*this, Timeline{1});
        if (const auto still = may_lead(); !still) return finish(still);
        come_up(true, seconds(60));
    });
}

void Server::copy_from(const Server& source) {
    disk_.wal = source.disk_.wal;
    disk_.wal.truncate(source.disk_.flushed);
    disk_.flushed = disk_.wal.size();
    disk_.system_id = source.disk_.system_id;
    disk_.major = source.disk_.major;
    disk_.newest_known = std::max({disk_.newest_known, source.disk_.newest_known, disk_.wal.timeline()});
    disk_.target = {};
    disk_.control = ControlState::in_archive_recovery;
    disk_.checkpoint = source.disk_.checkpoint;
    disk_.min_recovery = {disk_.wal.timeline(), disk_.wal.end()};
    disk_.standby_signal = true;
}

void Server::clone(const Upstream& source, Done<void> done) {
    if (!begin("clone", done)) return;
    auto allowed = may_fill();
    if (allowed && std::exchange(fail_next_, false)) allowed = fail("pg_basebackup failed");
    if (allowed && reachable(source) == nullptr) allowed = fail("cannot connect to " + source.host);
    if (!allowed) return later(milliseconds(20), [this, allowed] { finish(allowed); });
    disk_ = Disk{};
    disk_.directory = DataDirectory::incomplete;
    const auto run = reachable(source)->run_;
    aside(world_.dice.about(milliseconds(700)), [this, source, run] {
        const Server* from = reachable(source);
        if (from == nullptr || from->run_ != run)
            return finish(fail("the connection to " + source.host + " broke"));
        disk_.newest_known = Timeline{1};
        copy_from(*from);
        disk_.slots.clear();
        disk_.directory = DataDirectory::valid;
        disk_.upstream = source;
        finish({});
    });
}

void Server::quarantine(Done<void> done) {
    if (!begin("quarantine", done)) return;
    Status allowed{};
    if (disk_.directory == DataDirectory::foreign) {
        world_.witness.violation(kForeign, name() + " would move a directory that is not its own");
        allowed = fail(ErrorCode::conflict, "the data directory is foreign");
    } else if (process_ != Process::stopped) {
        allowed = fail(ErrorCode::conflict, "the server is running");
    }
    later(milliseconds(5), [this, allowed] {
        if (allowed) world_.witness.discards(*this);
        if (allowed) disk_ = Disk{};
        finish(allowed);
    });
}

// --- pg_rewind

void Server::rewind(const Upstream& source, Done<void> done) {
    if (!begin("rewind", done)) return;
    Status allowed{};
    if (process_ != Process::stopped || disk_.directory != DataDirectory::valid)
        allowed = fail(ErrorCode::conflict, "no stopped instance here");
    if (allowed && reachable(source) == nullptr) allowed = fail("cannot connect to " + source.host);
    if (!allowed) return later(milliseconds(20), [this, allowed] { finish(allowed); });
    const bool clean =
        disk_.control == ControlState::shut_down || disk_.control == ControlState::shut_down_in_recovery;
    const auto recovery = clean ? milliseconds(0) : std::chrono::duration_cast<milliseconds>(recovery_time());
    aside(recovery + world_.dice.about(milliseconds(300)), [this, source] {
        const auto copied = rewind_to(source);
        if (copied && std::exchange(fail_next_, false)) {
            disk_.directory = DataDirectory::incomplete;
            disk_.half_rewound = true;
            return finish(fail("pg_rewind broke off half-way"));
        }
        finish(copied);
    });
}

// pg_rewind 15: it reads the timelines from both control files, and a source that has not made a checkpoint
// since its promotion still shows its old one. Then there is "no rewind required".
Status Server::rewind_to(const Upstream& source) {
    const Server* from = reachable(source);
    if (from == nullptr) return fail("the connection to " + source.host + " broke");
    if (from->disk_.system_id != disk_.system_id)
        return fail(ErrorCode::invalid, "source and target clusters are from different systems");
    const auto left = from->disk_.wal.left(disk_.wal.timeline());
    // Its crash recovery ends with a checkpoint. Before the fork, pg_rewind takes that for common WAL.
    if (!disk_.standby_signal && disk_.control != ControlState::shut_down && disk_.wal.end() < left) {
        append(0, true, disk_.wal.timeline());
        disk_.flushed = disk_.wal.size();
    }
    if (disk_.control != ControlState::shut_down_in_recovery)
        disk_.checkpoint.timeline = disk_.wal.timeline();
    disk_.control = disk_.standby_signal ? ControlState::shut_down_in_recovery : ControlState::shut_down;
    disk_.upstream = source;
    disk_.standby_signal = true;
    if (from->disk_.checkpoint.timeline == disk_.checkpoint.timeline) {
        note("no rewind required");
        return {};
    }
    if (left && disk_.wal.end() <= *left) {
        note("no rewind required");
        return {};
    }
    world_.witness.discards(*this);
    const auto newest = disk_.newest_known;
    copy_from(*from);
    disk_.newest_known = std::max(newest, disk_.newest_known);
    return {};
}

}  // namespace pgherd::sim
