// Makes the best of a copy whose source is lost.
#pragma once

#include "steward/import_sql/builder.h"

namespace pgherd::importing {

// DatabaseCopy::seal_as_it_is(), for a builder that is open.
Async<Names> salvage_copy(SchemaBuilder& builder);

}  // namespace pgherd::importing
