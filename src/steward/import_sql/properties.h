// What a copy needs of its source database beyond a dump of the schema.
#pragma once

#include <string>
#include <vector>

#include "steward/import_plan/record.h"
#include "steward/import_plan/schema.h"
#include "steward/import_sql/session.h"

namespace pgherd::importing {

// The owner, the privileges and the settings of the database, for `staging`; the owners of the objects of
// extensions; and the validity of inherited checks. Also a search_path for each function that a table or an
// index calls and that relies on the session's, until the copy is sealed.
Async<std::vector<SchemaFacts::Addition>> read_additions(Session& source, std::string staging,
                                                         Exclusions excluded);

// A statement that gives a session those settings of the source database on which users' expressions may
// depend. None of them changes how the import's values are read.
Async<std::string> read_settings_for_writers(Session& source);

}  // namespace pgherd::importing
