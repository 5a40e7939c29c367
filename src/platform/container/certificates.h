// Where a container's certificate comes from.
//
// One that is mounted is taken as it is. Otherwise the member makes its own, with the cluster's authority:
// from the Secret that has the passwords, or, for a cluster of one member, an authority beside the data.
// Without any of them there is no TLS.
#pragma once

#include "lib/base/result.h"
#include "platform/container/settings.h"

namespace pgherd::container {

// Fills in the member's part of `settings`. Errors: files that are mounted in part, or cannot be read.
Status prepare_certificates(Settings& settings);

}  // namespace pgherd::container
