// The services that serve a member's metrics to Prometheus, beside the agent's own.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "lib/base/endpoint.h"
#include "lib/base/tls_files.h"
#include "lib/json/json.h"
#include "supervisor/plan/layer.h"

namespace pgherd {

// Of PostgreSQL, as the image and its charms call it; of PgBouncer.
inline constexpr std::string_view kMetricsService = "metrics_server";
inline constexpr std::string_view kPoolerMetricsService = "pooler_metrics_server";

struct ExporterSpec {
    std::string program;  // pgherd
    Endpoint listen;
    std::string connection;  // to what it tells about, as libpq takes it, without a password
    std::string web_config;  // file with exporter_web_config(); empty = HTTP for everybody
    std::string run_as;      // empty = as the supervisor
    std::map<std::string, std::string> environment;  // when this changes, the exporter is restarted
    std::string queries = {};                        // file with metric_queries_file(); empty = none
};

// `postgres_exporter`: the program that adds the server's settings; empty = it is not installed.
supervise::Service postgres_exporter_service(const ExporterSpec& spec, const std::string& postgres_exporter);
supervise::Service pooler_exporter_service(const ExporterSpec& spec);

// What both exporters need to serve HTTPS and to ask for a password, in the form of Prometheus' own
// exporters. Without a certificate they serve HTTP, without a password everybody. `password`: as bcrypt
// stores it.
JsonObject exporter_web_config(const TlsFiles& tls, const std::string& password);

}  // namespace pgherd
