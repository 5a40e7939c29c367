// What an agent's file says in vain: keys that nobody reads, values that YAML has changed, and settings of
// Patroni that pgherd does not act on. Patroni loads such a file, so an agent does too, and warns.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/agent_config.h"
#include "lib/json/section.h"

namespace pgherd {

struct Remark {
    std::string text;      // names the file, the line and the key, and never shows a password
    bool serious = false;  // the file cannot be meant this way, so that --validate-config fails
    std::string meant;     // the path of the key that was misspelt
};

// `config` may be read only in part.
std::vector<Remark> remarks_on(const AgentConfig& config, const Places& places);

}  // namespace pgherd
