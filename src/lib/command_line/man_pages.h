// Man pages, made from the outline of a program: one for the program, and one for each of its commands that
// has a help of its own. Subcommands are sections in the page of their command.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "lib/command_line/outline.h"

namespace pgherd {

// The pages in roff, by the names of their files: "pgherd.1", "pgherd-ctl.1".
std::map<std::string, std::string> man_pages(const CommandOutline& program, std::string_view version);

}  // namespace pgherd
