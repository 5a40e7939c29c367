// `pgherd installed-files DIR`: the build runs it to get the files that are installed with the program and
// made from its own tables. Those are the man pages, the completion scripts and the systemd unit.
#pragma once

#include <string>
#include <vector>

#include "lib/command_line/outline.h"

namespace pgherd::app {

// Writes them below DIR as they lie below the prefix of an installation.
int installed_files_main(const std::vector<std::string>& args, const CommandOutline& program);

}  // namespace pgherd::app
