// `pgherd exporter`: PgBouncer's or PostgreSQL's statistics for Prometheus.
#pragma once

#include <string>
#include <vector>

namespace pgherd::exporter {

int exporter_main(const std::vector<std::string>& args);

}  // namespace pgherd::exporter
