// The check of the table against what was acknowledged, on whichever host takes writes now.
#pragma once

#include "cli/writes/options.h"
#include "cli/writes/report.h"

namespace pgherd::writes {

// Quoted, part by part: "public"."pgherd_writes".
std::string quoted_table(const std::string& table);

// Connects, reads the run's rows as ranges, and compares. Tries again after a broken connection, for
// `options.wait` in all. A check that failed is an error, never a clean result.
asio::awaitable<Check> check_table(EventLoop& loop, const Options& options, const Expected& expected);

}  // namespace pgherd::writes
