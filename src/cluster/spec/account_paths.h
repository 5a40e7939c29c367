// Users, databases and their fields in the configuration, addressed by the keys that lead to them.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "lib/json/json.h"

namespace pgherd {

using KeyPath = std::vector<std::string>;

// `pgherd.users` and `pgherd.databases`
const std::array<KeyPath, 2>& account_lists();
KeyPath below(KeyPath path, std::string key);
KeyPath user_path(std::string name);
// Whether the path leads to a whole user or database.
bool is_entry(const KeyPath& path);

// Empty if there is none.
const JsonObject& object_at(const JsonObject& config, const KeyPath& path);
// Null also for what means the same as a missing key: an empty list other than `from`, and false for `absent`
// and `required`.
Json value_at(const JsonObject& config, const KeyPath& path);
// Null removes the key.
void put_at(JsonObject& config, const KeyPath& path, const Json& value);

// A user or a database that is listed, and not to be dropped.
bool is_wanted(const Json& entry);

}  // namespace pgherd
