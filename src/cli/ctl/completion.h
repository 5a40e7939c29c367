// Completion scripts for shells, made from the very options that the program understands.
#pragma once

#include <string>

#include "lib/command_line/argument_parser.h"

namespace pgherd::ctl {

// `shell`: bash, zsh or fish.
std::string completion_script(const ArgumentParser& parser, const std::string& shell);

}  // namespace pgherd::ctl
