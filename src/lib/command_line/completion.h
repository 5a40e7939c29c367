// Completion scripts for shells, made from the outline of a program.
//
// They complete commands, options and choices. A value that is called DIR gets directories, and a FILE,
// SPEC, CONFIG or REPORT gets files.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/command_line/outline.h"

namespace pgherd {

enum class Shell : std::uint8_t { bash, zsh, fish };

std::optional<Shell> shell_named(std::string_view name);

// The script can be sourced, or put where the shell loads completions from.
std::string completion_script(const CommandOutline& program, Shell shell);

}  // namespace pgherd
