// Promotes a standby. Once begun, a promotion completes without a SQL session, and no user activity on the
// server can delay it (replay.h).
#pragma once

#include "postgres/operations/startup.h"
#include "postgres/server/monitor_layer.h"

namespace pgherd::postgres {

class Promotion : Part<MonitorLayer> {
  public:
    Promotion(MonitorLayer& layer, Startup& startup) : Part(layer), startup_(startup) {}

    // See Postgres::promote.
    Async<void> promote(Timeline claimed);
    // Removes the recycled WAL segments that a promotion has set aside.
    asio::awaitable<void> remove_spare_wal();

  private:
    Async<void> end_recovery();
    asio::awaitable<void> checkpoint_at_once();

    Process& process_ = layer_.process;
    Configuration& configuration_ = layer_.configuration;
    Sessions& sessions_ = layer_.sessions;
    const Observer& observer_ = layer_.observer;
    Replay& replay_ = layer_.replay;
    Slots& slots_ = layer_.slots;
    LoginWatch& logins_ = layer_.monitor.logins();
    Startup& startup_;
};

}  // namespace pgherd::postgres
