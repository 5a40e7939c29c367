// A disk that has less WAL than it had confirmed, and what the agent can read from one.
#include <algorithm>

#include "sim/postgres/server.h"

namespace pgherd::sim {

void Server::cut_wal(std::size_t records) {
    PGHERD_ASSERT(process_ == Process::stopped && !disk_.wal.empty());
    disk_.flushed = disk_.wal.size() - std::min(records, disk_.wal.size() - 1);
    disk_.wal.truncate(disk_.flushed);
    world_.trace.note(member_, "the disk loses WAL", records, [this] { return describe(); });
}

void Server::put_disk(Disk snapshot) {
    PGHERD_ASSERT(process_ == Process::stopped);
    disk_ = std::move(snapshot);
    disk_.wal.truncate(disk_.flushed);
    world_.trace.note(member_, "the disk goes back to a snapshot", disk_.flushed,
                      [this] { return describe(); });
}

WalPosition Server::end_of_wal() const {
    return {disk_.wal.timeline(), disk_.wal.end()};
}

bool Server::can_become_consistent() const {
    return disk_.wal.end() > disk_.checkpoint.lsn && disk_.wal.end() >= disk_.min_recovery.lsn;
}

Timeline Server::timeline_with_own_commits(const Server& other) const {
    const Wal &own = disk_.wal, &theirs = other.disk_.wal;
    if (own.timeline() == theirs.timeline()) return {};
    for (std::size_t place = own.size(); place-- > 0 && !theirs.holds(place, own[place].id);)
        if (own[place].value != 0) return own.timeline();
    return {};
}

}  // namespace pgherd::sim
