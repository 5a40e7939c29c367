// Gives a name to a user id that the image does not know, as OpenShift assigns them.
//
// initdb and peer authentication need one, and /etc/passwd cannot be changed. So the image also reads users
// from a file in /run (libnss-extrausers). Unlike a preloaded library, that also serves `kubectl exec`.
#pragma once

#include "lib/base/result.h"

namespace pgherd::container {

// Afterwards such a user is called postgres. Outside of the image this does nothing.
Status name_own_user();

}  // namespace pgherd::container
