// Patroni reads more than its manual shows: keys of its early versions, second names for values, and whatever
// is empty in place of a section. Files of Spilo and of long-lived clusters rely on that. These forms are
// rewritten into the usual ones, so that the readers of the sections know one form only.
#pragma once

#include "lib/json/section.h"

namespace pgherd {

// A key that moves keeps its place in the file. A value that fits no form is left for its reader to refuse.
void rewrite_patroni_spellings(JsonObject& document, Places& places);

// Whether Patroni takes this value for a section that is not there: `[]`, `""` or `false`.
bool stands_for_no_section(const Json& value);

}  // namespace pgherd
