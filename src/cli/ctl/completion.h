// Completion scripts for the verbs of `ctl` alone. Those for all commands come from cli/main.
#pragma once

#include <string>

#include "lib/command_line/argument_parser.h"

namespace pgherd::ctl {

// `shell`: bash, zsh or fish.
std::string completion_script(const ArgumentParser& parser, const std::string& shell);

}  // namespace pgherd::ctl
