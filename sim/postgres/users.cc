// What users and their programs do to a running instance, and how that looks to its agent.
#include "sim/postgres/server.h"
#include "sim/postgres/server_detail.h"

namespace pgherd::sim {

void Server::write_in_bulk() {
    if (!writable()) return;
    note("a bulk write");
    append(0, false, disk_.wal.timeline(), kBulk);
    flush_soon();
}

void Server::hold_replay(ReplayObstacle why) {
    if (!standby() || as_primary_ || reads_own_wal_ || needs_a_restart()) return;
    note("replay stands still");
    replay_obstacle_ = why;
    held_since_ = world_.clock.now();
}

void Server::end_readers() {
    if (replay_obstacle_ != ReplayObstacle::readers) return;
    note("replay goes on");
    replay_obstacle_.reset();
    replay_soon();
}

void Server::hang_postmaster() {
    if (process_ != Process::running || hangs_since_) return;
    note("the postmaster hangs");
    hangs_since_ = world_.clock.now();
}

void Server::let_stranger_receive(std::string name) {
    if (!primary()) return;
    stranger_ = std::move(name);
    release_waiters();
}

// The real port needs about as long to notice these.
void Server::show_what_users_do(PostgresState& out) const {
    const Instant now = world_.clock.now();
    if (hangs_since_ && now - *hangs_since_ >= std::chrono::seconds(3)) out.logins = Logins::unanswered;
    const bool shows = replayed_ < disk_.flushed || replay_obstacle_ == ReplayObstacle::unknown;
    if (shows && now - held_since_ >= std::chrono::seconds(2)) out.replay_held = replay_obstacle_;
    if (stranger_.empty()) return;
    out.replication.push_back({.usename = "replicator",
                               .application_name = stranger_,
                               .client_addr = "10.0.1.1",
                               .state = "streaming",
                               .sync_state = "async",
                               .write_lsn = out.position,
                               .flush_lsn = out.position,
                               .replay_lsn = out.position});
}

}  // namespace pgherd::sim
