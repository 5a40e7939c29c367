#include "supervisor/daemon/notify.h"

#include <cstdlib>

#include "lib/base/service_manager.h"
#include "lib/base/text.h"

namespace pgherd::supervisor {

Watchdog::Watchdog(Clock& clock, std::string manager) : clock_(clock), manager_(std::move(manager)) {
    const char* interval = std::getenv("WATCHDOG_USEC");
    const auto microseconds = parse_uint(interval ? interval : "");
    if (!microseconds || *microseconds == 0) return;
    every_ = std::chrono::microseconds(*microseconds) / 2;
    ping();
}

void Watchdog::ping() {
    notify_manager(manager_.c_str(), "WATCHDOG=1");
    timer_ = clock_.call_at(clock_.now() + every_, [this] { ping(); });
}

}  // namespace pgherd::supervisor
