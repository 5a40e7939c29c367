// Finds the processes that belong to a local cluster's directory.
#pragma once

#include <filesystem>
#include <vector>

#include <sys/types.h>

namespace pgherd::local {

struct Leftover {
    enum class Kind { agent, brain, postmaster, other };
    pid_t pid = 0;
    Kind kind = Kind::other;
};
// Agents and PostgreSQL servers whose command line names a file below `dir`.
std::vector<Leftover> processes_of(const std::filesystem::path& dir);

}  // namespace pgherd::local
