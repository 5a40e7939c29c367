// The statements that read PostgreSQL's statistics, and how their rows become metrics.
//
// Names and labels are those of postgres_exporter 0.11, which dashboards know. pgherd runs the statements
// itself, because that program keeps a session in each database, reads a database's name as connection
// options, crashes on a name that is not UTF-8, and asks standbys what only a primary can answer.
// The table in collectors.cc is the one place that knows how PostgreSQL's versions differ in this.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/metrics/exposition.h"
#include "postgres/sql/connection.h"

namespace pgherd::exporter {

// Each column of the result is a label, or the metric PREFIX_COLUMN. Of two columns with one name the last
// counts. NULL becomes NaN, and text that is no number is left out.
struct Collector {
    std::string_view name;  // its label in pg_scrape_collector_success
    std::string_view prefix;
    std::string_view about;   // the help of its metrics
    std::string_view labels;  // with blanks between them, in alphabetical order
    std::string_view gauges;  // the same, or "*" for all; the other columns are counters
    std::string_view sql;
    std::string_view fallback = {};  // is run if `sql` fails
    // What users store can make it slow or fail. Its figures are then missing, which is no fault of pgherd.
    bool optional = false;
    int since = 0;  // the major versions of PostgreSQL that it is for
    int until = 99;
};

// In the statements of this collector, {} stands for the schema of the extension.
inline constexpr std::string_view kStatementsCollector = "statements";

// Those that one session can run for the whole server.
std::vector<const Collector*> server_collectors(int major);
// The one that must be run in each database. Its rows lack the label datname.
const Collector& tables_collector();

struct Rows {
    const sql::Table* table;
    Exposition::Labels labels;  // those that are no columns of the table
};
// All tables have the same columns.
void add_figures(Exposition& out, const Collector& collector, std::span<const Rows> parts);

}  // namespace pgherd::exporter
