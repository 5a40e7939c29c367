// Encrypts and authenticates a text with AES-256-GCM, for a store or a network that others can read.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.h"

namespace pgherd {

// `secret` is a random text of any length. Each `purpose` derives another key from it.
Result<std::string> seal(std::string_view plain, std::string_view secret, std::string_view purpose);
// Nothing if the secret or the purpose is another one, or if the text was changed.
std::optional<std::string> unseal(std::string_view sealed, std::string_view secret, std::string_view purpose);

}  // namespace pgherd
