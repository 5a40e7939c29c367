// Other objects and rows can depend on the configuration tables of extensions, as a geography does on the
// reference systems of PostGIS. Those tables are therefore filled first, and again during the pause.
#pragma once

#include "steward/import_sql/builder.h"
#include "steward/import_sql/source_schema.h"

namespace pgherd::importing {

// The copy may refuse a table's rows for now, since they can name objects that it does not have yet.
Async<Failures> copy_extension_tables(const Transfer& transfer, Database database,
                                      const SourceSchema& schema);

// Creates the objects of Stage::before_rows. The extensions come before all privileges, because an extension
// would take those on its schema for its own, and a dump would then leave them out.
Async<void> create_extensions_and_tables(const Transfer& transfer, Database database,
                                         const SourceSchema& schema, SchemaBuilder& builder);

}  // namespace pgherd::importing
