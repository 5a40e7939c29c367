// The certificates of a local cluster: `up` makes what is missing or due before the members start, and their
// stewards renew it while they run.
#pragma once

#include <set>
#include <string>

#include "platform/local/directory.h"

namespace pgherd::local {

// Runs as the cluster's user.
Status prepare_certificates(const Directory& directory, const std::string& member);

// The members whose data directory has a certificate by a user's own means: `ssl_cert_file` in PostgreSQL's
// files or by ALTER SYSTEM, or a file with the default name.
std::set<std::string> members_with_certificates(const Directory& directory, const Description& description);

}  // namespace pgherd::local
