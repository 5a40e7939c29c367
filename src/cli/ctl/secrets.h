// Takes secrets out of what people send to others: values whose names say that they are secret, and passwords
// inside of texts (connection strings, URLs, commands).
#pragma once

#include <string>
#include <string_view>

#include "lib/json/json.h"

namespace pgherd::ctl {

inline constexpr std::string_view kHidden = "(hidden)";

Json without_secrets(Json json);
// "host=a password='x y' port=1" -> "host=a password=(hidden) port=1"; "postgres://u:x@h" likewise.
std::string without_secrets(std::string_view text);

}  // namespace pgherd::ctl
