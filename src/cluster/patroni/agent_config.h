// The agent's own configuration: a YAML file (or a directory of them) plus PATRONI_* variables, as
// Patroni 4.1 reads them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/agent_config.h"
#include "cluster/patroni/remarks.h"
#include "lib/base/environment.h"
#include "lib/base/result.h"

namespace pgherd {

// Reads `path`. With an empty path the whole configuration comes from the variable PATRONI_CONFIGURATION and
// the others. An error names the file, the line and the key, and says what would be right; the first mistake
// is enough. `remarks` gets what is doubtful in a configuration that loads.
Result<AgentConfig> load_agent_config(const std::string& path, const Environment& environment,
                                      std::vector<Remark>* remarks = nullptr);
// The same for a text; `source` is for messages.
Result<AgentConfig> parse_agent_config(std::string_view yaml, const std::string& source,
                                       const Environment& environment,
                                       std::vector<Remark>* remarks = nullptr);

// The files that load_agent_config() reads: the one that `path` names, or all *.yml and *.yaml of a
// directory, by name. An empty path has none.
Result<std::vector<std::string>> agent_config_files(const std::string& path);

// A member's settings for PostgreSQL, `own`, with those that only the dynamic configuration has (callbacks,
// create_replica_methods, …). An error names the mistake in these.
Result<PostgresConfig> complete_postgres(const AgentConfig& member, const PostgresConfig& own,
                                         const DynamicConfig& dynamic);

}  // namespace pgherd
