#include "steward/duties/metrics_duty.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/environment.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/server/identity.h"
#include "postgres/server/rendering.h"
#include "postgres/sql/own_session.h"
#include "steward/core/own_login.h"
#include "steward/policy/render_exporters.h"

namespace pgherd::steward {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

constexpr Duration kRolePatience = 10s;     // for PostgreSQL
constexpr Duration kLookAtServices = 5min;  // in case that somebody has changed something
constexpr Duration kLookSoon = 10s;         // what is missing is on its way
constexpr std::array kExporters{"prometheus-postgres-exporter", "postgres_exporter"};

std::string find_exporter() {
    for (const char* name : kExporters)
        for (const std::string& directory : split(current_environment()["PATH"], ':'))
            if (const std::string path = directory + "/" + name; ::access(path.c_str(), X_OK) == 0)
                return path;
    return "";
}

// Where this program's file is, also when it has been replaced since this process was started.
std::string own_program() {
    constexpr std::string_view kReplaced = " (deleted)";
    std::string path = fs::read_symlink("/proc/self/exe").string();
    if (path.ends_with(kReplaced)) path.resize(path.size() - kReplaced.size());
    return path;
}

std::string build_of(const std::string& program) {
    return file_stamp(std::array{program});
}

// For the exporters only, as one of the files has the verifier of a password.
Status keep_file(const AgentConfig& agent, const std::string& path, const std::string& text) {
    std::error_code ignored;
    fs::create_directory(fs::path(path).parent_path(), ignored);
    PGHERD_TRY(const postgres::Identity identity, postgres::find_identity(agent.postgres.run_as));
    return postgres::write_file(identity, path, text);
}

// The exporters log in by the name of PostgreSQL's own user of the system.
std::string user_of_exporters(const AgentConfig& agent) {
    if (::geteuid() != 0) return "";
    return agent.postgres.run_as.empty() ? "postgres" : agent.postgres.run_as;
}

}  // namespace

Async<Report> MetricsDuty::attend(News& news) {
    const SituationPtr now = news.latest();
    const Settings& settings = tools_.settings;
    if (settings.supervisor_socket.empty()) co_return Report{.text = "no supervisor here runs exporters"};
    const bool wished = now->care.monitoring.enabled;
    PGHERD_CO_CHECK(choose_protocol(now->care.monitoring));
    PGHERD_CO_TRY(const std::string pooler, co_await serve_pooler(wished && now->care.pooler.enabled));
    PGHERD_CO_TRY(const std::string postgres, co_await serve_postgres(wished));
    if (!wished) co_return Report{.text = "off"};
    bool complete = !postgres.empty();
    if (now->beside_primary()) {
        PGHERD_CO_TRY(const bool prepared, co_await prepare_role(now->care));
        complete = complete && prepared;
    }
    co_return Report{.text = (postgres.empty() ? "waits for PostgreSQL" : postgres) + pooler,
                     .again = complete ? kLookAtServices : kLookSoon};
}

// The exporters read the certificates again by themselves.
Status MetricsDuty::choose_protocol(const MonitoringWish& wish) {
    const Settings& settings = tools_.settings;
    web_config_.clear();
    if (!wish.enabled || (!wish.tls && wish.password.empty())) return {};
    TlsFiles tls;
    if (wish.tls) tls = {.cert_file = settings.tls_cert_file, .key_file = settings.tls_key_file};
    if (wish.tls && tls.cert_file.empty())
        return fail("the exporters cannot serve HTTPS (monitoring.tls), as this member has no certificate");
    const std::string path = settings.directory + "/exporter-web.yml";
    PGHERD_CHECK(keep_file(settings.agent, path, exporter_web_config(tls, wish.password)));
    web_config_ = path;
    return {};
}

// Gives what there is to say about it; nothing while PostgreSQL has not been started.
Async<std::string> MetricsDuty::serve_postgres(bool wished) {
    const Settings& settings = tools_.settings;
    if (!wished || settings.metrics.port == 0) {
        PGHERD_CO_CHECK(co_await ensure(kMetricsService, std::nullopt));
        co_return "no exporter of PostgreSQL";
    }
    const std::string program = find_exporter();
    if (program.empty())
        co_return fmt::format("PostgreSQL's metrics are missing, as {} is not installed (`apt install {}`)",
                              kExporters.front(), kExporters.front());
    auto address = tools_.server_address();
    if (!address) co_return "";
    (*address)["user"] = postgres::kMonitorRole;
    (*address)["dbname"] = "postgres";
    const std::string queries = settings.directory + "/exporter-queries.yml";
    PGHERD_CO_CHECK(keep_file(settings.agent, queries, exporter_queries()));
    supervise::Service service = postgres_exporter_service({.program = program,
                                                            .listen = settings.metrics,
                                                            .connection = sql::conninfo_text(*address),
                                                            .queries = queries,
                                                            .web_config = web_config_,
                                                            .run_as = user_of_exporters(settings.agent),
                                                            .build = build_of(program)});
    // The exporter cannot read a connection string with blanks in a value.
    service.environment["PGOPTIONS"] = sql::usual_settings() + " -c statement_timeout=30s";
    PGHERD_CO_CHECK(co_await ensure(kMetricsService, std::move(service)));
    co_return "PostgreSQL's metrics at " + to_string(settings.metrics);
}

Async<std::string> MetricsDuty::serve_pooler(bool wished) {
    const Settings& settings = tools_.settings;
    if (!wished || settings.pooler.port == 0 || settings.pooler_metrics.port == 0) {
        PGHERD_CO_CHECK(co_await ensure(kPoolerMetricsService, std::nullopt));
        co_return "";
    }
    const sql::ConnectionParameters console{{"host", settings.directory},
                                            {"port", std::to_string(settings.pooler.port)}};
    const std::string program = own_program();
    PGHERD_CO_CHECK(co_await ensure(kPoolerMetricsService,
                                    pooler_exporter_service({.program = program,
                                                             .listen = settings.pooler_metrics,
                                                             .connection = sql::conninfo_text(console),
                                                             .queries = "",
                                                             .web_config = web_config_,
                                                             .run_as = user_of_exporters(settings.agent),
                                                             .build = build_of(program)})));
    co_return ", PgBouncer's at " + to_string(settings.pooler_metrics);
}

Async<void> MetricsDuty::ensure(std::string_view name, std::optional<supervise::Service> wanted) {
    const auto known = ensured_.find(name);
    if (known != ensured_.end() && known->second.service == wanted &&
        boottime_now() - known->second.at < kLookAtServices)
        co_return Status();
    const std::string service = tools_.settings.service_prefix + std::string(name);
    Services& services = name == kMetricsService ? outermost_services_ : services_;
    if (wanted)
        PGHERD_CO_CHECK(co_await services.run(service, *wanted));
    else
        PGHERD_CO_CHECK(co_await services.stop(service));
    ensured_.insert_or_assign(std::string(name), Ensured{std::move(wanted), boottime_now()});
    co_return Status();
}

Async<bool> MetricsDuty::prepare_role(const Care& care) {
    const Instant deadline = after(kRolePatience);
    PGHERD_CO_TRY(const auto server, co_await tools_.connect("postgres", deadline));
    const std::string role = quote_identifier(postgres::kMonitorRole);
    const std::string name = quote_literal(postgres::kMonitorRole);
    PGHERD_CO_TRY(const sql::Table found,
                  co_await server->query("SELECT FROM pg_roles WHERE rolname = " + name, deadline));
    if (found.rows.empty())
        PGHERD_CO_CHECK(
            co_await server->query(fmt::format("CREATE ROLE {} LOGIN IN ROLE pg_monitor", role), deadline));
    PGHERD_CO_CHECK(co_await keep_login(*server, tools_.log, std::string(postgres::kMonitorRole),
                                        "pg_monitor", deadline));
    // It tells which queries take the time, if the server has loaded it.
    PGHERD_CO_TRY(const sql::Table statements,
                  co_await server->query(
                      "SELECT 1 FROM pg_available_extensions WHERE name = 'pg_stat_statements' AND "
                      "installed_version IS NULL AND current_setting('shared_preload_libraries') LIKE "
                      "'%pg_stat_statements%'",
                      deadline));
    if (!statements.rows.empty())
        PGHERD_CO_CHECK(
            co_await server->query("CREATE EXTENSION pg_stat_statements SCHEMA public", deadline));
    // Databases may be closed to the public.
    PGHERD_CO_TRY(const sql::Table databases,
                  co_await server->query("SELECT datname, has_database_privilege(" + name +
                                             ", oid, 'CONNECT') AS open FROM pg_database WHERE datallowconn",
                                         deadline));
    std::size_t there = 0;
    for (std::size_t row = 0; row < databases.rows.size(); ++row) {
        const std::string database = databases.at(row, "datname");
        there += care.databases.contains(database) ? 1 : 0;
        if (databases.at(row, "open") != "t")
            PGHERD_CO_CHECK(co_await server->query(
                fmt::format("GRANT CONNECT ON DATABASE {} TO {}", quote_identifier(database), role),
                deadline));
    }
    co_return there == std::size_t(std::ranges::count_if(
                           care.databases, [](const auto& wish) { return !wish.second.absent; }));
}

}  // namespace pgherd::steward
