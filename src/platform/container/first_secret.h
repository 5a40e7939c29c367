// Makes the Secret of a cluster's passwords, and of its certificate authority, where there is none.
#pragma once

#include <string>

#include "cluster/model/agent_config.h"
#include "lib/base/result.h"

namespace pgherd::container {

enum class SecretOutcome { made, renewed, kept };

// Random passwords under the keys that members look for, and ca.crt and ca.key, by which they make their
// certificates. The passwords of a Secret that exists stay as they are; its authority gets a successor when
// that is due. Errors: the API cannot be reached or refuses.
Result<SecretOutcome> make_first_secret(const std::string& name, const KubernetesConfig& config);

}  // namespace pgherd::container
