// What a member of one of two sites needs of its machine. The calls touch only small files.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/site_secrets.h"
#include "lib/base/result.h"

namespace pgherd {

class SiteHost {
  public:
    virtual ~SiteHost() = default;
    virtual std::optional<SiteSecrets> kept_secrets() = 0;
    // Stores them for all of the member's programs, which then reload their configuration.
    virtual Status keep_secrets(const std::optional<SiteSecrets>& secrets) = 0;
    virtual std::string read_authorities(const std::string& path) = 0;
    // Finds the binaries of this major version, and uses them for the next copy of the data.
    virtual Status prepare_version(int major) = 0;
    // REST addresses of this site that outlast those of its members.
    virtual std::vector<std::string> lasting_addresses() = 0;
};

}  // namespace pgherd
