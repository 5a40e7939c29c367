#include "cluster/patroni/steward_config.h"

#include <filesystem>

#include "cluster/patroni/keys.h"

namespace pgherd {

Status read_steward_config(const AgentConfig& agent, StewardConfig& config) {
    Mistakes mistakes;
    const Section steward = Section(agent.document, "", mistakes).section("steward");
    config.directory = (std::filesystem::path(agent.postgres.data_dir).parent_path() / "steward").string();
    read_keys(steward, agent_keys::steward(config));
    if (!steward.has("backup_cert_file")) config.backup_tls.cert_file = config.tls_cert_file;
    if (!steward.has("backup_key_file")) config.backup_tls.key_file = config.tls_key_file;
    if (!steward.has("backup_ca_file")) config.backup_tls.ca_file = config.tls_ca_file;
    if (config.postgres < 0)
        steward.mistake("postgres", "expected a major version of PostgreSQL, such as 18");
    if (const Status status = mistakes.status(); !status)
        return std::unexpected(with_context(status.error(), agent.source));
    return {};
}

}  // namespace pgherd
