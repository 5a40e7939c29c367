// The clock that the schedules of backups go by.
#pragma once

#include "cluster/spec/care.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

// What that clock is ahead of UTC now: the time zone, which PostgreSQL knows, less this cluster's part of the
// jitter.
Async<Duration> schedule_shift(const Tools& tools, const BackupWish& wish);

}  // namespace pgherd::steward
