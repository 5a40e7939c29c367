// Builds a PostgresState from the data directory, the guard's status and the server's answer, and remembers
// the last one.
//
// The observer changes nothing outside itself: it writes no file, sends no signal and opens no session. It
// has only const access to the other parts, except for the cache of pg_control. Monitor calls it, and runs
// the steps that act on the result.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/ports/log.h"
#include "postgres/server/answer_cache.h"
#include "postgres/server/configuration.h"
#include "postgres/server/control_file.h"
#include "postgres/server/host.h"
#include "postgres/server/observation.h"
#include "postgres/server/process.h"
#include "postgres/server/settings.h"
#include "postgres/sql/connection.h"

namespace pgherd::postgres {

class CrashWatch;

// The timeline that a standby is replaying. `session` must be a replication session.
Async<Timeline> replayed_timeline(sql::Connection& session, Instant deadline);

class Observer {
  public:
    Observer(Log& log, const Host& host, ControlFile& control, const Process& process,
             const Settings& settings, const Configuration& configuration);

    Postmaster postmaster_state();
    // Whether answer() is still valid, provided that the server is alive. The cache cannot tell that a
    // signal is waiting for the postmaster, which has not run yet.
    bool nothing_changed() { return cache_.still_valid(process_.pid(), answer_) && has_read_settings(); }

    // The stages of an observation, in order. Each fills in its part of `state`.

    // Returns false if the data directory cannot be read.
    bool read_directory(PostgresState& state);
    asio::awaitable<void> read_process(PostgresState& state, const CrashWatch& crashes);
    // `text` is the result of observation_query().
    Result<ServerFacts> read_answer(const std::string& text, PostgresState& state);
    // For a standby. Returns false if only ask_timeline() can determine the timeline.
    bool infer_timeline(PostgresState& state);
    // `session` is a replication session. If it could not be opened, the last received timeline is used.
    asio::awaitable<void> ask_timeline(Result<std::unique_ptr<sql::Connection>> session, PostgresState& state,
                                       Instant deadline);
    void read_history_files(PostgresState& state);
    void add_pending_restarts(const ServerFacts& facts, PostgresState& state) const;
    asio::awaitable<void> find_awaited_limits(PostgresState& state);
    // Stores `state` as answer() if the server has answered. `complete` is false if any stage failed.
    void remember(const PostgresState& state, bool complete);
    void finish(PostgresState& state);

    // The next observation must query the server.
    void invalidate() { cache_.invalidate(); }
    // The server has exited.
    void forget_server();

    // The state after the last query that the server answered.
    const PostgresState& answer() const { return answer_; }
    const std::vector<StandbySender>& standbys() const { return standbys_; }
    bool has_cleanup_command() const { return has_cleanup_command_; }
    // The latest timeline on which the running server was seen as a standby. 0 if unknown.
    Timeline standby_timeline() const { return std::max(seen_timeline_, identified_.timeline); }
    // Whether the standby has replayed past the point at which the newest known timeline branches off.
    bool is_past_newest_fork() const;

  private:
    struct Phase {
        pid_t postmaster = 0;
        Postmaster seen = Postmaster::starting;
    };
    struct Identified {
        Lsn replayed;
        Timeline timeline;
    };

    Status look_at_directory(PostgresState& state) const;
    Status look_at_timelines(PostgresState& state) const;
    void tell_unreadable(PostgresState& state, const Error& why);
    void note_own_wal(PostgresState& state);
    bool has_read_settings() const { return !loaded_ || *loaded_ >= process_.settings_changed(); }

    Log& log_;
    const Host& host_;
    ControlFile& control_;
    const Process& process_;
    const Settings& settings_;
    const Configuration& configuration_;

    AnswerCache cache_;
    PostgresState answer_;
    std::optional<WallTime> loaded_;  // when the server last read its settings, as of the last answer
    std::vector<StandbySender> standbys_;
    bool has_cleanup_command_ = false;
    Phase phase_;                  // when postmaster.pid was last readable
    std::string told_unreadable_;  // the last reason logged
    std::optional<WallTime>
        has_read_own_wal_;    // `sessions_since` of the server that has replayed its own WAL
    Timeline seen_timeline_;  // on which the server last streamed WAL that it can replay
    Identified identified_;   // the last result of IDENTIFY_SYSTEM
    std::optional<Instant> confirm_timeline_at_;  // set while `seen_timeline_` is unconfirmed
    std::optional<WallTime> missed_fork_;  // `sessions_since` of the server that has replayed past a fork
};

}  // namespace pgherd::postgres
