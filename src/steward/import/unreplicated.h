// The contents that logical replication does not carry: sequences, large objects, some tables, and
// materialized views.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "steward/import/catalog.h"
#include "steward/import/import.h"

namespace pgherd::importing {

// What is copied during the pause, apart from the sequences.
struct LateData {
    std::vector<SourceTable> tables;
    std::int64_t large_objects = 0;
    std::int64_t bytes = 0;  // an estimate, for both

    // None if it is within the limit.
    std::optional<api::ImportFinding> excess(const std::string& database, const Limits& limits) const;
};
Async<LateData> read_late_data(Session& source, std::vector<SourceTable> tables);

// Each of these replaces what the target has.
Async<void> copy_late_tables(Link& link, std::vector<SourceTable> tables);
Async<void> copy_large_objects(Link& link);
Async<void> copy_sequences(Link& link);
// Does nothing if the source has refreshed none of them since the last call.
Async<void> refresh_views(Import& import, Link& link);

}  // namespace pgherd::importing
