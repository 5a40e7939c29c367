// Finds PostgreSQL's programs and their version (14 to 19).
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/agent_config.h"
#include "lib/base/result.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

class Binaries {
  public:
    Binaries(std::string directory, std::map<std::string, std::string> names, int major)
        : directory_(std::move(directory)), names_(std::move(names)), major_(major) {}

    std::string path(const std::string& program) const;  // "/usr/lib/postgresql/15/bin/initdb"
    const std::string& directory() const { return directory_; }
    int major() const { return major_; }

  private:
    std::string directory_;
    std::map<std::string, std::string> names_;  // bin_name of the configuration
    int major_;
};

// Looks in `bin_dir` if it is set. Otherwise it takes the directory for the version of the data directory, or
// the one on PATH, or the highest version below /usr/lib/postgresql. What an upgrade has remembered counts as
// well, so that `bin_dir` need not be changed for it.
Result<Binaries> find_binaries(const PostgresConfig& config, std::optional<int> data_version);

// The programs for an upgrade: those in `named`, or else where this version is usually found.
Result<Binaries> find_other_version(const PostgresConfig& config, const Binaries& present, int major,
                                    const std::string& named);
// Notes directories of programs beside the data directory. The first one is for data that is copied anew.
Status remember_programs(const Identity& identity, const std::string& data_dir,
                         std::vector<std::string> directories);

// Root runs programs to learn their version, so it takes a directory from others only if they cannot write
// there.
bool is_safe_to_run(const std::filesystem::path& directory);

}  // namespace pgherd::postgres
