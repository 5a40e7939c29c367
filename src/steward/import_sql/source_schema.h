// The schema of a source database at one moment.
#pragma once

#include <string>
#include <vector>

#include "steward/import_plan/schema.h"
#include "steward/import_sql/catalog.h"
#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

struct SourceSchema {
    std::string stamp;
    std::vector<SourceTable> tables;
    Schema objects;  // as the cluster's pg_dump writes them, and the properties of the database
    Inventory inventory;
    std::string settings;  // for Sides::writer()
    std::string snapshot;  // in which all of this was read
};

Async<std::vector<ArchiveEntry>> dump_schema(const Transfer& transfer, sql::ConnectionParameters login,
                                             std::vector<std::string> options);

// It leaves `source` in the transaction that holds the snapshot. Without `tablespaces`, all objects go to the
// default one. It tries again if DDL gets in its way.
Async<SourceSchema> read_source_schema(const Transfer& transfer, Session& source, Database database,
                                       bool tablespaces);

}  // namespace pgherd::importing
