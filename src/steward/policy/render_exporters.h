// The services that serve a member's metrics to Prometheus, beside the agent's own.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/endpoint.h"
#include "lib/base/tls_files.h"
#include "supervisor/plan/layer.h"

namespace pgherd {

// Of PostgreSQL, as the image and its charms call it; of PgBouncer.
inline constexpr std::string_view kMetricsService = "metrics_server";
inline constexpr std::string_view kPoolerMetricsService = "pooler_metrics_server";

struct ExporterSpec {
    std::string program;
    Endpoint listen;
    std::string connection;  // to what it tells about, as libpq takes it, without a password
    std::string queries;     // file with exporter_queries()
    std::string web_config;  // file with exporter_web_config(); empty = HTTP for everybody
    std::string run_as;      // empty = as the supervisor
    std::string build;       // tells one program file from the next, so that a new one is started
};

// `program`: prometheus-postgres-exporter.
supervise::Service postgres_exporter_service(const ExporterSpec& spec);
// `program`: pgherd.
supervise::Service pooler_exporter_service(const ExporterSpec& spec);

// What both exporters need to serve HTTPS and to ask for a password, in the form of Prometheus' own
// exporters. Without a certificate they serve HTTP, without a password everybody. `password`: as bcrypt
// stores it.
std::string exporter_web_config(const TlsFiles& tls, const std::string& password);

// What the exporter asks PostgreSQL beyond its own questions: some of the server, some of each database.
std::string exporter_queries();

}  // namespace pgherd
