// Starts and restarts the server.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "postgres/operations/reloader.h"
#include "postgres/operations/shutdown.h"

namespace pgherd::postgres {

class Startup : Part<MonitorLayer> {
  public:
    Startup(MonitorLayer& layer, Reloader& reloader, Shutdown& shutdown)
        : Part(layer), reloader_(reloader), shutdown_(shutdown) {}

    // See the port Postgres.
    Async<void> start(StartSpec spec, Duration timeout);
    Async<void> restart(Duration timeout);
    void interrupt();
    // Restarts a standby without an upstream, with its own timeline as the recovery target.
    Async<void> restart_on_own_timeline();
    // Restarts a standby if that gives it new copies of logical slots. See Postgres::copy_slots.
    Async<bool> restart_for_slots(Upstream source, std::vector<std::string> names, Duration timeout);

    // Starts the postmaster on a prepared data directory. If it exits during startup, tries again with
    // settings that have worked (fallback.h).
    Async<void> launch(bool as_primary, Instant deadline);
    // Fails if another program has the port. The server must not be running.
    Status check_port() const;

  private:
    Async<void> move_wal_to_volume(std::string wal_dir);
    Async<void> launch_once(bool as_primary, Instant deadline, bool own_timeline = false);
    Async<void> return_to_own_timeline();
    Async<void> launch_again(bool as_primary, Instant deadline, Error failure);
    // With `control`, it stops a standby that waits for WAL on an unreachable timeline.
    Async<void> await_ready(Instant deadline, std::optional<ControlData> control = {});

    ControlFile& control_ = layer_.control;
    Process& process_ = layer_.process;
    UnarchivedWal& unarchived_ = layer_.unarchived;
    Settings& settings_ = layer_.settings;
    Configuration& configuration_ = layer_.configuration;
    Replay& replay_ = layer_.replay;
    Slots& slots_ = layer_.slots;
    LoginWatch& logins_ = layer_.monitor.logins();
    CrashWatch& crashes_ = layer_.monitor.crashes();
    DataFiles& files_ = layer_.files;
    Reloader& reloader_;
    Shutdown& shutdown_;

    int interrupts_ = 0;  // await_ready() fails when this count changes
};

}  // namespace pgherd::postgres
