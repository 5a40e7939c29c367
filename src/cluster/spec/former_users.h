// The `from` of users who have left the configuration: its top-level key `former_users`.
//
// The role of such a user stays in PostgreSQL with its password, so its restriction has to stay, too. It is
// kept outside of the section `pgherd`, because the steward must leave the role alone, and because earlier
// releases refuse a section with a key that they do not know.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/json/json.h"
#include "lib/json/section.h"

namespace pgherd {

inline constexpr std::string_view kFormerUsers = "former_users";

// Everybody who writes the configuration calls this with the record as it is and as it shall be. A user who
// leaves or becomes `absent` keeps its `from`. That ends when the user is listed again, or when `wanted` has
// `false` for it in `former_users`. Gives the users whose restriction `wanted` had lacked. It also
// calls keep_hidden_hashes() and keep_inherited_accounts().
std::vector<std::string> keep_restrictions(const JsonObject& before, JsonObject& wanted);

// The section `pgherd.users` of a record, completed by the restrictions of former users.
JsonObject present_and_former_users(const JsonObject& config);

// In a document, an empty `from` could mean nowhere as well as everywhere. `users`: its section.
void refuse_empty_from(const Section& users);

}  // namespace pgherd
