#include "steward/core/settings.h"

#include <filesystem>

#include "cluster/patroni/agent_config.h"
#include "lib/base/environment.h"
#include "lib/json/section.h"
#include "lib/process/start_process.h"
#include "steward/policy/render_pgbouncer.h"

namespace pgherd::steward {

Endpoint from_this_machine(Endpoint listen) {
    if (listen.host.empty() || listen.host == "*" || listen.host == "0.0.0.0") listen.host = "127.0.0.1";
    if (listen.host == "::") listen.host = "::1";
    return listen;
}

Result<Settings> load_settings(const std::string& path) {
    Settings settings;
    PGHERD_TRY(settings.agent, load_agent_config(path, current_environment()));
    Mistakes mistakes;
    const Section section = Section(settings.agent.document, "", mistakes).section("steward");
    settings.directory =
        (std::filesystem::path(settings.agent.postgres.data_dir).parent_path() / "steward").string();
    section.read("directory", settings.directory);
    section.read("supervisor_socket", settings.supervisor_socket);
    section.read("outer_supervisor_socket", settings.outer_supervisor_socket);
    section.read("service_prefix", settings.service_prefix);
    section.read("backup_directory", settings.backup_directory);
    section.read("backup_server", settings.backup_server, 8432);
    section.read("pooler", settings.pooler, 6432);
    section.read("standby_pooler", settings.standby_pooler, 6433);
    settings.pgbouncer = find_executable("pgbouncer", current_environment()["PATH"]).value_or(kPgbouncer);
    section.read("pgbouncer", settings.pgbouncer);
    section.read("metrics", settings.metrics, 9187);
    section.read("pooler_metrics", settings.pooler_metrics, 9127);
    section.read("tls_cert_file", settings.tls_cert_file);
    section.read("tls_key_file", settings.tls_key_file);
    section.read("tls_ca_file", settings.tls_ca_file);
    section.read("ca_key_file", settings.ca_key_file);
    settings.backup_tls = {.ca_file = settings.tls_ca_file,
                           .cert_file = settings.tls_cert_file,
                           .key_file = settings.tls_key_file};
    section.read("backup_cert_file", settings.backup_tls.cert_file);
    section.read("backup_key_file", settings.backup_tls.key_file);
    section.read("backup_ca_file", settings.backup_tls.ca_file);
    section.read("postgres", settings.postgres);
    if (settings.postgres < 0)
        section.mistake("postgres", "expected a major version of PostgreSQL, such as 18");
    if (auto status = mistakes.status(); !status)
        return std::unexpected(with_context(status.error(), settings.agent.source));
    return settings;
}

}  // namespace pgherd::steward
