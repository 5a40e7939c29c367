// Makes a text fit for a part of a URL.
#pragma once

#include <string>
#include <string_view>

namespace pgherd {

// Encodes everything but letters, digits and "-._~".
std::string percent_encode(std::string_view text);

}  // namespace pgherd
