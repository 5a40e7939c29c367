// Creates and renews the CA in a cluster's Secret, for the operator and for the Job of plain manifests.
#pragma once

#include <map>
#include <string>

#include "cluster/spec/care.h"
#include "lib/base/result.h"
#include "lib/json/json.h"

namespace pgherd::kube_operator {

// The values that ca.crt and ca.key should have now. `secret` is empty if it does not exist. The result is
// empty for a CA whose key is kept elsewhere. Errors: the CA cannot be read, or no certificate can be made.
Result<std::map<std::string, std::string>> current_ca(const std::string& cluster, const JsonObject& secret,
                                                      const TlsWish& tls, WallTime now);

}  // namespace pgherd::kube_operator
