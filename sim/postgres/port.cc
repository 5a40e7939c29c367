#include "sim/postgres/port.h"

#include <utility>

namespace pgherd::sim {

using std::chrono::microseconds;
using std::chrono::milliseconds;

void PostgresPort::on_event(Events events) {
    server_.on_event([gate = gate_, events = std::make_shared<Events>(std::move(events)),
                      &world = world_](PostgresEvent event) {
        world.clock.after(world.dice.about(microseconds(100)),
                          gate->through(Then([events, event] { (*events)(event); })));
    });
}

void PostgresPort::observe(Instant deadline, Done<PostgresState> done) {
    // A server under load answers late, and sometimes not in time.
    const bool silent = world_.dice.chance(0.002);
    if (silent) world_.witness.stumbles(server_);
    const auto delay = silent ? deadline - world_.clock.now() : world_.dice.about(milliseconds(1));
    // Like the real port, this one does not read pg_control again while the server runs.
    Done<PostgresState> tell = [this, done = std::move(done)](Result<PostgresState> state) mutable {
        if (state->writes_no_more() || state->process_crashed || !control_) control_ = state->control;
        state->control = control_;
        // The real guard keeps its postmaster when only the brain restarts. Here each new agent adopts it.
        if (!std::exchange(observed_, true)) found_ = state->postmaster_start_time;
        if (found_ && state->postmaster_start_time == found_) state->ours = false;
        done(std::move(state));
    };
    world_.clock.after(delay, [&server = server_, silent, done = gate_->through(std::move(tell))]() mutable {
        done(server.observe(silent));
    });
}

void PostgresPort::start(const StartSpec& spec, Duration timeout, Done<void> done) {
    server_.start(spec, timeout, gate_->through(std::move(done)));
}

void PostgresPort::stop(StopMode mode, std::optional<MemberName> successor, Instant deadline,
                        Done<void> done) {
    server_.stop(mode, successor, deadline, gate_->through(std::move(done)));
}

void PostgresPort::upgrade_piece(std::size_t /*number*/, Done<std::string> done) {
    world_.clock.after(milliseconds(5),
                       [&server = server_, answer = gate_->through(std::move(done))]() mutable {
                           answer(server.catalogs());
                       });
}

void PostgresPort::set_synchronous_standby_names(std::string names, Done<Lsn> done) {
    server_.set_sync_names(std::move(names), gate_->through(std::move(done)));
}

void PostgresPort::sync_slots(std::map<std::string, Lsn> wanted, Done<void> done) {
    std::set<std::string> names;
    for (const auto& [name, lsn] : wanted) names.insert(name);
    server_.sync_slots(std::move(names), gate_->through(std::move(done)));
}

// Nobody starts a simulated server by hand, so its WAL is never rewritten.
void PostgresPort::read_wal(WalPosition /*acknowledged*/, Done<WalOnDisk> done) {
    world_.clock.after(milliseconds(5),
                       [&server = server_, answer = gate_->through(std::move(done))]() mutable {
                           answer(WalOnDisk{.end = server.end_of_wal()});
                       });
}

void PostgresPort::upstream_history(const Upstream& upstream, Instant deadline, Done<UpstreamHistory> done) {
    auto answer = gate_->through(std::move(done));
    const Server* server = world_.at(upstream.host);
    const int here = server_.member();
    if (server == nullptr || server->postmaster_hangs() ||
        !world_.network.both_ways(here, server->member())) {
        return world_.clock.after(deadline - world_.clock.now(), [answer = std::move(answer)]() mutable {
            answer(fail(ErrorCode::timeout, "the server does not answer"));
        });
    }
    world_.clock.after(world_.network.delay() * 3,
                       [server, &own = server_, answer = std::move(answer)]() mutable {
                           if (!server->primary() && !server->standby())
                               return answer(fail(ErrorCode::unavailable, "connection refused"));
                           UpstreamHistory history = server->history();
                           history.continues_own_wal = own.wal_is_continued_by(history);
                           history.own_commits_on = own.timeline_with_own_commits(*server);
                           answer(std::move(history));
                       });
}

void PostgresPort::interrupt() {
    world_.clock.post([&server = server_] { server.interrupt(); });
}

void PostgresPort::hurry_replay(Done<void> done) {
    server_.end_readers();
    world_.clock.after(milliseconds(5), [answer = gate_->through(std::move(done))]() mutable { answer({}); });
}

void PostgresPort::archive_remaining_wal(Done<void> done) {
    world_.clock.after(milliseconds(50),
                       [answer = gate_->through(std::move(done))]() mutable { answer({}); });
}

void PostgresPort::pre_promote(Done<void> done) {
    world_.clock.after(world_.pre_promote,
                       [answer = gate_->through(std::move(done))]() mutable { answer({}); });
}

}  // namespace pgherd::sim
