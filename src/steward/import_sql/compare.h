// Compares the rows of a copy with those of the source, while the source takes writes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "steward/import_plan/comparison.h"
#include "steward/import_sql/source_schema.h"

namespace pgherd::importing {

// See DatabaseCopy::take_snapshots() and compare().
class RowComparer {
  public:
    RowComparer(const Transfer& transfer, Database database)
        : transfer_(transfer), database_(std::move(database)) {}

    // `source` is not in a transaction, unless the import is offline.
    Async<void> take_snapshots(Session& source, const SourceSchema& schema);
    // Gives those that are proven equal.
    Async<std::vector<const SourceTable*>> compare(std::vector<const SourceTable*> tables, bool first_round);

  private:
    Async<void> compare_table(Link& link, const SourceTable& table);

    const Transfer& transfer_;
    Database database_;
    Link holders_;
    std::string source_snapshot_;
    std::string target_snapshot_;
    std::map<std::string, TableComparison> comparisons_;  // by OID
    std::int64_t done_ = 0;                               // bytes in this round
};

}  // namespace pgherd::importing
