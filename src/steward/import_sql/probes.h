// Looks for the things in a source database that an import refuses or warns of, and that no comparison shows.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "steward/import_plan/record.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {

enum class ProbeTime : std::uint8_t { check, cutover };

// `source` is connected to `database`.
Async<std::vector<api::ImportFinding>> probe_database(Session& source, Session& cluster, Record record,
                                                      std::string database, ProbeTime time);

}  // namespace pgherd::importing
