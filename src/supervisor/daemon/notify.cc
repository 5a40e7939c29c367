#include "supervisor/daemon/notify.h"

#include <cstdlib>

#include "lib/base/service_manager.h"
#include "lib/base/text.h"

namespace pgherd::supervisor {

Watchdog::Watchdog(Clock& clock) : clock_(clock) {
    const char* interval = std::getenv("WATCHDOG_USEC");
    const auto microseconds = parse_uint(interval ? interval : "");
    if (!microseconds || *microseconds == 0) return;
    every_ = std::chrono::microseconds(*microseconds) / 2;
    ping();
}

void Watchdog::ping() {
    notify_manager(std::getenv("NOTIFY_SOCKET"), "WATCHDOG=1");
    timer_ = clock_.call_at(clock_.now() + every_, [this] { ping(); });
}

}  // namespace pgherd::supervisor
