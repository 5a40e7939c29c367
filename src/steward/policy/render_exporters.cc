#include "steward/policy/render_exporters.h"

#include <fmt/format.h>

#include "lib/base/command_words.h"

namespace pgherd {
namespace {

using namespace std::chrono_literals;

// "*:9187" is written ":9187", as programs in Go take it.
std::string listen_argument(const Endpoint& listen) {
    const bool everywhere = listen.host.empty() || listen.host == "*";
    return "--web.listen-address=" + (everywhere ? fmt::format(":{}", listen.port) : to_string(listen));
}

supervise::Service exporter(const ExporterSpec& spec, std::string summary,
                            const std::vector<std::string>& options) {
    std::vector<std::string> words{spec.program, "exporter", listen_argument(spec.listen)};
    words.insert(words.end(), options.begin(), options.end());
    if (!spec.web_config.empty()) words.push_back("--web.config.file=" + spec.web_config);
    supervise::Service service;
    service.summary = std::move(summary);
    service.startup = "enabled";
    service.override = "replace";
    service.command = join_command(words);
    service.environment.insert(spec.environment.begin(), spec.environment.end());
    service.owner.user = spec.run_as;
    service.backoff_limit = 30s;
    return service;
}

}  // namespace

supervise::Service postgres_exporter_service(const ExporterSpec& spec, const std::string& postgres_exporter) {
    std::vector<std::string> options{"--postgres=" + spec.connection};
    if (!spec.queries.empty()) options.push_back("--queries=" + spec.queries);
    if (!postgres_exporter.empty()) options.push_back("--postgres-exporter=" + postgres_exporter);
    return exporter(spec, "PostgreSQL's metrics for Prometheus", options);
}

supervise::Service pooler_exporter_service(const ExporterSpec& spec) {
    supervise::Service service = exporter(spec, "PgBouncer's metrics for Prometheus", {});
    service.environment.emplace("PGBOUNCER_EXPORTER_CONNECTION_STRING", spec.connection);
    return service;
}

JsonObject exporter_web_config(const TlsFiles& tls, const std::string& password) {
    JsonObject config;
    if (!tls.cert_file.empty())
        config["tls_server_config"] = JsonObject{{"cert_file", tls.cert_file}, {"key_file", tls.key_file}};
    if (!password.empty()) config["basic_auth_users"] = JsonObject{{"prometheus", password}};
    return config;
}

}  // namespace pgherd
