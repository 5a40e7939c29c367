// Which build of pgherd this is.
//
// Only version.cc sees the commit (cmake/PgherdCommit.cmake), so a new commit recompiles nothing else.
#pragma once

#include <string_view>

namespace pgherd {

// For example "0.2.0".
std::string_view program_version();

// The short hash of the commit, followed by "-dirty" if the sources differed from it. It is "unknown" if the
// sources were neither a checkout nor made by `git archive`.
std::string_view program_commit();

}  // namespace pgherd
