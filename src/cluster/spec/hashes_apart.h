// Keeps the hashes of passwords out of what everybody may read.
#pragma once

#include "lib/json/json.h"

namespace pgherd {

// Removes the passwords of users and of the exporters from a dynamic configuration. Gives the patch that puts
// them back, which is empty if there were none.
JsonObject take_hashes(JsonObject& config);

// For a configuration that was read through without_hashes() and is written back: each text that still reads
// as it did gets its hashes from `before`.
void keep_hidden_hashes(const JsonObject& before, JsonObject& wanted);

// keep_hidden_hashes() cannot restore a hash in a text that was edited. Gives the key of the first such text,
// or an empty string.
std::string key_with_lost_hash(const JsonObject& before, const JsonObject& wanted);

}  // namespace pgherd
