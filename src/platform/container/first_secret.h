// The Job that gives a cluster of plain manifests its Secret of passwords and its CA, as the operator does.
#pragma once

#include <optional>
#include <string>

#include "cluster/model/agent_config.h"
#include "cluster/spec/care.h"
#include "lib/base/result.h"

namespace pgherd::container {

enum class SecretOutcome { made, renewed, kept };

// The passwords of an existing Secret are left alone, and its CA is renewed when that is due. Only the
// lifetimes of `tls` are used. Errors: the API is unreachable or refuses the request, or the CA is
// unreadable.
Result<SecretOutcome> make_first_secret(const std::string& name, const TlsWish& tls,
                                        const KubernetesConfig& config);

// The Secret to create if `secret` is empty, or else a merge patch for it. Nothing if it is up to date.
Result<std::optional<JsonObject>> first_secret_change(const std::string& name, const JsonObject& secret,
                                                      const TlsWish& tls, WallTime now);

}  // namespace pgherd::container
