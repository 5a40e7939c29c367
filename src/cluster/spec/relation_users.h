// The users of Juju relations, as the top-level keys of the configuration record them.
//
// Each site's charm has relations of its own, so their users are exempt from the rule that accounts follow
// the primary site. A user loses that exemption when an administrator edits it on the other site.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "lib/json/json.h"

namespace pgherd {

// A relation's user has this prefix, unless the application has chosen its name.
inline constexpr std::string_view kRelationUserPrefix = "relation_id_";
// The users of this cluster's relations. The charm lists those with the prefix only if the cluster is or was
// one of two sites.
inline constexpr std::string_view kRelationUsers = "relation_users";
// The users whose relation exists, and is at this site. The charm removes a name in the same write that
// drops the user, so that it can recognize a drop by an administrator.
inline constexpr std::string_view kOwnRelationUsers = "own_relation_users";
// The users of either site's relations that have lost the exemption. Both sites have the same list.
inline constexpr std::string_view kEditedRelationUsers = "edited_relation_users";

using UserNames = std::set<std::string, std::less<>>;

// `key` is one of the above. An empty list is not stored.
UserNames user_names(const JsonObject& config, std::string_view key);
void put_user_names(JsonObject& config, std::string_view key, const UserNames& names);

bool is_relation_user(const JsonObject& config, std::string_view name);
bool is_edited_relation_user(const JsonObject& config, std::string_view name);
// An edited user that has no relation at this site.
bool is_other_sites_relation_user(const JsonObject& config, std::string_view name);

}  // namespace pgherd
