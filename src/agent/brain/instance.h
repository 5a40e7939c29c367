// The local PostgreSQL for the agent: what it is like, one operation at a time, and events from the guard.
//
// `finished` shows an operation only when PostgreSQL has been observed after its end. A decision before that
// would act on what was true before the operation.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/ha/observation.h"
#include "cluster/model/postgres_state.h"
#include "cluster/ports/postgres.h"
#include "lib/base/histogram.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"

namespace pgherd::agent {

class Instance {
  public:
    Instance(Postgres& postgres, Clock& clock, Log& log, std::function<void()> changed);

    // Looks at PostgreSQL again. Calls while that is under way lead to one more look.
    void observe();
    // Calls `done` when state() is from a look that has begun after this call.
    void observe_anew(Then done);
    bool observed() const { return observed_; }
    const PostgresState& state() const { return state_; }
    const std::optional<ha::RunningOperation>& running() const { return running_; }
    const std::optional<ha::FinishedOperation>& finished() const { return finished_; }
    const std::string& progress() const { return progress_; }
    // For each kind of operation, how long the last successful one took.
    const std::map<std::string, Duration>& took() const { return took_; }
    const Histogram& observations() const { return observations_; }
    // Sessions wait for the WAL to reach the disk, and between the last two observations nothing has.
    bool wal_stands_still() const { return wal_stands_still_; }
    const std::optional<ha::StoredWal>& stored_wal() const { return stored_wal_; }
    ha::AdoptedWal adopted_wal() const { return adopted_wal_; }
    std::optional<Lsn> sync_noted() const { return sync_noted_; }
    // synchronous_standby_names as last set here. Nothing: the agent has just started and does not know.
    const std::optional<std::string>& sync_names() const { return sync_names_; }

    // Begins `operation`, for which `start` calls the port. No other operation may be running.
    using Start = std::function<void(Postgres&, Done<void>)>;
    void run(ha::Operation operation, std::string_view rule, Start start, bool as_primary = false,
             Done<void> done = {});
    // Has the guard end PostgreSQL at once, whatever operation is running.
    void fence(std::string_view rule);
    // PostgreSQL is down, and was configured with this value of synchronous_standby_names.
    void will_start_with(const std::string& sync_names) { sync_names_ = sync_names; }
    void set_sync_names(std::string names);
    void hurry_replay();
    // Finds stored_wal(), which holds until the next operation or start; of a running primary, adopted_wal().
    void read_wal(WalPosition acknowledged);
    Postgres::Progress progress_sink();
    Postgres& port() { return postgres_; }

  private:
    void on_event(PostgresEvent event);
    // `after_end`: the look began when the running operation had ended.
    void observation(Result<PostgresState> result, bool after_end);
    void forget_wal();
    void read_adopted_wal(WalPosition known);

    Postgres& postgres_;
    Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    PostgresState state_;
    bool observed_ = false;
    bool wal_stands_still_ = false;
    bool fenced_ = false;  // during the operation that is running
    bool observing_ = false;
    bool observe_again_ = false;
    std::vector<Then> await_next_look_;
    bool hurrying_ = false;
    enum class Reading { no, under_way, outdated } reading_wal_ = Reading::no;
    std::optional<ha::StoredWal> stored_wal_;
    ha::AdoptedWal adopted_wal_ = ha::AdoptedWal::unread;
    std::optional<WallTime> adopted_postmaster_;  // the start time of the one that this is about
    bool reading_adopted_wal_ = false;
    std::optional<ha::RunningOperation> running_;
    std::optional<ha::FinishedOperation> finished_;
    std::optional<ha::FinishedOperation> ended_;  // becomes `finished_` with the next observation
    std::string progress_;
    std::map<std::string, Duration> took_;
    Histogram observations_;
    std::optional<std::string> sync_names_;  // last asked for
    bool setting_sync_names_ = false;
    Instant sync_names_not_before_;  // after a failure
    std::optional<Lsn> sync_noted_;
    Scope scope_;
};

}  // namespace pgherd::agent
