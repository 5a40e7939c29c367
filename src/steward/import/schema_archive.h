// The schema of a source database, as the cluster's pg_dump writes it and its pg_restore reads it.
#pragma once

#include <string>
#include <vector>

#include "postgres/host/child.h"
#include "steward/import/import.h"
#include "steward/import_plan/schema_digest.h"

namespace pgherd::importing {

class SchemaArchive {
  public:
    SchemaArchive(Import& import, Database database);

    // `source` is a session in that database. `snapshot` may be empty.
    Async<void> dump(Session& source, std::string snapshot);
    Async<SchemaDigest> digest();
    // Into the staging database. Objects go to the default tablespace unless `tablespaces` is set.
    Async<void> restore_tables(bool tablespaces);
    // Indexes, constraints and triggers.
    Async<void> restore_the_rest(bool tablespaces);

  private:
    Async<void> restore(std::vector<std::string> options, bool tablespaces);
    Async<void> run(std::string program, postgres::ChildSpec spec);

    Import& import_;
    Database database_;
    postgres::TemporaryFile file_;
};

}  // namespace pgherd::importing
