#include "cli/main/document_parameters.h"

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/eventloop/loop.h"
#include "postgres/server/local_postgres.h"
#include "postgres/server/rendering.h"

namespace pgherd::app {

std::map<std::string, std::string> refused_parameters(const ClusterDocument& document,
                                                      const std::string& postgres_bin) {
    AgentConfig agent;
    agent.postgres.bin_dir = postgres_bin;
    DynamicConfig dynamic;
    dynamic.parameters = document.parameters;
    EventLoop loop;
    auto refused = postgres::refused_parameters(loop, agent, dynamic);
    if (!refused) {
        fmt::print(stderr, "the parameters of PostgreSQL were not checked: {}\n", refused.error().message);
        refused = std::map<std::string, std::string>();
    }
    std::map<std::string, std::string> mistakes;
    for (const auto& [name, value] : document.parameters) {
        if (const auto found = refused->find(to_lower(name)); found != refused->end())
            mistakes[name] = found->second;
        if (postgres::belongs_to_pgherd(to_lower(name))) mistakes[name] = "pgherd sets this parameter itself";
    }
    return mistakes;
}

}  // namespace pgherd::app
