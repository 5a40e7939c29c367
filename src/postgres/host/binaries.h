// Finds PostgreSQL's programs and their version (14 to 18).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/model/agent_config.h"
#include "lib/base/result.h"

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
// the one on PATH, or the highest version below /usr/lib/postgresql.
Result<Binaries> find_binaries(const PostgresConfig& config, std::optional<int> data_version);

}  // namespace pgherd::postgres
