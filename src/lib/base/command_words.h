// Command lines without a shell.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"

namespace pgherd {

// Splits as a POSIX shell would: words, with '…', "…", \x and # comments; no expansion of any kind. Errors:
// an unclosed quote, an escape at the end.
Result<std::vector<std::string>> split_command(std::string_view text);
// Joins so that split_command gives the same words.
std::string join_command(const std::vector<std::string>& words);

}  // namespace pgherd
