// A user's changes to a pod template, for everything that has no key of its own.
//
// Objects are merged, and null removes a key. In a list of objects, an entry with the name of an existing one
// changes that one, and any other entry is appended. A volume or a variable is replaced as a whole. All other
// values, including lists of strings, are replaced.
#pragma once

#include "lib/base/result.h"
#include "platform/kubernetes/object.h"

namespace pgherd::kubernetes {

void apply_overlay(JsonObject& pod, const JsonObject& overlay);

// Refuses an overlay that would hide the data, or take from `pod` what pgherd relies on. The API server
// checks the rest.
Status check_overlay(const JsonObject& pod, const JsonObject& overlay);

}  // namespace pgherd::kubernetes
