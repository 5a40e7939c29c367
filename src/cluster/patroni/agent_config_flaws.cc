#include "cluster/patroni/agent_config_flaws.h"

#include <filesystem>
#include <set>

#include "lib/base/files.h"
#include "lib/base/secret_file.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

// A pipe is empty by now, or would wait for another writer.
bool can_be_read_again(const std::string& path) {
    std::error_code error;
    return std::filesystem::is_regular_file(path, error);
}

}  // namespace

std::vector<std::string> agent_config_flaws(const std::string& path, const Environment& environment) {
    std::vector<std::string> flaws;
    // What cannot be read at all is an error of load_agent_config().
    const auto look_at = [&](const std::string& text, const std::string& source) {
        if (const auto document = read_yaml(text, source))
            flaws.insert(flaws.end(), document->flaws.begin(), document->flaws.end());
    };
    if (const auto variable = environment.find("PATRONI_CONFIGURATION");
        path.empty() && variable != environment.end())
        look_at(variable->second, variable->first);
    for (const std::string& file : agent_config_files(path).value_or(std::vector<std::string>()))
        if (can_be_read_again(file)) look_at(read_file(file).value_or(""), file);
    return flaws;
}

std::vector<std::string> password_file_warnings(const AgentConfig& config) {
    const PostgresConfig& postgres = config.postgres;
    const std::set<std::string> paths{postgres.superuser.password_file, postgres.replication.password_file,
                                      postgres.rewind.password_file, config.restapi.password_file,
                                      config.ctl.password_file};
    std::vector<std::string> warnings;
    for (const std::string& path : paths) {
        if (!can_be_read_again(path)) continue;
        if (const auto file = read_secret_file(path, "password file"); file && !file->warning.empty())
            warnings.push_back(file->warning);
    }
    return warnings;
}

}  // namespace pgherd
