// The operations that change the state of an existing server (see postgres/server/part.h).
#pragma once

#include "postgres/operations/promotion.h"
#include "postgres/operations/startup.h"

namespace pgherd::postgres {

struct LifecycleLayer : MonitorLayer {
    using MonitorLayer::MonitorLayer;

    Reloader reloader{*this};
    Checkpoints checkpoints{*this, reloader};
    Shutdown shutdown{*this, checkpoints};
    Startup startup{*this, reloader, shutdown};
    Promotion promotion{*this, startup};
};

}  // namespace pgherd::postgres
