// The contents that logical replication does not carry: sequences, large objects, some tables, and
// materialized views.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "steward/import_sql/catalog.h"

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

// Each of these replaces what the target has. A late table that the target lacks is skipped.
Async<void> copy_late_tables(Session& source, Session& target, const std::vector<SourceTable>& tables);
Async<void> copy_large_objects(Session& source, Session& target);
Async<void> copy_sequence_states(Session& source, Session& target, Exclusions excluded);

enum class ViewChoice : std::uint8_t { absent, refreshed };  // the second includes the first
// `oids` are those on the source. Error: conflict, if the chosen ones have more than `most_bytes`.
Async<void> copy_views(Session& source, Session& target, std::vector<std::string> oids, ViewChoice choice,
                       std::optional<std::int64_t> most_bytes = {});

}  // namespace pgherd::importing
