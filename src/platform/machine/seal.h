// Encrypts the roster with AES-256-GCM, because an external etcd may have other users, and no TLS.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/result.h"

namespace pgherd::machine {

// `secret` is a random text of any length.
Result<std::string> seal(std::string_view plain, std::string_view secret);
// Fails if the secret is another one, or the text was changed.
Result<std::string> unseal(std::string_view sealed, std::string_view secret);

}  // namespace pgherd::machine
