// Durations and sizes in a cluster spec, in PostgreSQL's units and in those that people know from elsewhere.
#pragma once

#include <cstdint>
#include <string_view>

#include "lib/base/result.h"
#include "lib/base/time.h"

namespace pgherd::cluster_document {

// "90s", "14 days", "10y", "1h30m". A month has 30 days and a year 365. A bare number is seconds. "1m" is
// refused, because it may mean a minute or a month.
Result<Duration> parse_period(std::string_view text);

// "16MB", "1Gi", "2 GiB", "512M". All units are powers of 1024, as in PostgreSQL. A bare number is bytes.
Result<std::int64_t> parse_size(std::string_view text);

}  // namespace pgherd::cluster_document
