// Which users and databases a site keeps for its own Juju relations, whatever the primary site lists.
//
// `config` is this site's configuration without its overrides, and `accounts` is what the primary site has
// sent.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "cluster/spec/account_paths.h"
#include "lib/json/json.h"

namespace pgherd {

// The fields of a user that only an administrator sets, never a relation.
inline constexpr std::array kUserLimits{"from", "connections", "login"};

bool refuses_adoption(const Json& entry);
bool is_administrators_user(const JsonObject& accounts, const std::string& name);

// Whether this entry is absent because the charm has released it, and not by an administrator's order. A
// released user is not in `own_relation_users`. It has `adopt: false` if its name was chosen, and otherwise
// remains in `relation_users`.
bool is_released(const JsonObject& config, const std::string& name, const Json& entry);

// Whether `entry` at `path` is a relation's user or database, and exempt from following the primary site.
bool is_exempt(const JsonObject& config, const KeyPath& path, const Json& entry);

// The paths at or below an exempt entry that follow the primary site nevertheless.
std::vector<KeyPath> following_paths(const JsonObject& config, const JsonObject& accounts,
                                     const KeyPath& path);

}  // namespace pgherd
