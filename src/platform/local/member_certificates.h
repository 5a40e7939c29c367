// The certificates of a local cluster: `up` makes what is missing or due before the members start, and their
// stewards renew it while they run.
#pragma once

#include <string>

#include "platform/local/directory.h"

namespace pgherd::local {

// Runs as the cluster's user.
Status prepare_certificates(const Directory& directory, const std::string& member);

}  // namespace pgherd::local
