// Log lines from processes that must never wait for whoever reads them.
//
// A reader that is stopped (a hung log collector, Ctrl-S on a terminal) fills the pipe; an agent that waited
// there would lose its lease, and its primary. So a line that cannot be written at once is dropped.
#pragma once

#include <string_view>

namespace pgherd {

// Gives whether the line was written. A line of more than 4096 bytes may still wait for a pipe's reader.
bool write_line(int descriptor, std::string_view line);

}  // namespace pgherd
