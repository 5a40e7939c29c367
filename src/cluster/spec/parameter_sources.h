// PostgreSQL knows only the file or the command line from which it has a value. The agent records where it
// took those values from, and `ctl parameters` reads that through the server.
#pragma once

#include <string_view>

namespace pgherd {

// In the data directory: a JSON object with the source of each parameter, as it is shown to people. It omits
// the values that pgherd itself has chosen.
inline constexpr std::string_view kParameterSourcesFile = "pgherd.sources.json";

}  // namespace pgherd
