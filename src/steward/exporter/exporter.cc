#include "steward/exporter/exporter.h"

#include <csignal>
#include <memory>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "lib/base/endpoint.h"
#include "lib/base/environment.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/command_line/argument_parser.h"
#include "lib/eventloop/async.h"
#include "lib/eventloop/log.h"
#include "lib/eventloop/loop.h"
#include "lib/eventloop/signals.h"
#include "lib/eventloop/watched_files.h"
#include "lib/http/server.h"
#include "postgres/sql/connection.h"
#include "steward/exporter/metrics.h"
#include "steward/exporter/web_config.h"

namespace pgherd::exporter {
namespace {

using namespace std::chrono_literals;
using sql::Connection;
using sql::ConnectionParameters;

constexpr Duration kPatience = 5s;  // for all questions of a scrape
constexpr std::uint16_t kPort = 9127;
constexpr const char* kConnectionVariable = "PGBOUNCER_EXPORTER_CONNECTION_STRING";
constexpr const char* kFooter =
    "The connection string defaults to port=6432 user=pgbouncer dbname=pgbouncer, on the socket: as "
    "the user that\n"
    "PgBouncer runs as, no password is needed there. Others must be in PgBouncer's stats_users or "
    "admin_users.\n"
    "\nexamples:\n"
    "  pgherd exporter\n"
    "  PGBOUNCER_EXPORTER_CONNECTION_STRING='host=127.0.0.1 user=stats password=secret' pgherd exporter\n"
    "  pgherd exporter --web.listen-address 127.0.0.1:9127\n"
    "\nexit codes: 0 stopped by a signal, 1 the address cannot be listened on, 2 wrong usage.";

// Every scrape opens a new connection to PgBouncer, so that a restart of PgBouncer needs no care. Scrapes at
// the same time share one.
class Exporter {
  public:
    Exporter(EventLoop& loop, ConnectionParameters parameters, Log& log)
        : parameters_(std::move(parameters)), log_(log), tasks_(loop.context()) {}
    ~Exporter() { tasks_.close(); }
    Exporter(const Exporter&) = delete;
    Exporter& operator=(const Exporter&) = delete;

    void answer(const HttpRequest& request, std::move_only_function<void(HttpResponse)> done) {
        if (request.path != "/metrics")
            return done(
                {request.path == "/" ? 200 : 404, "PgBouncer's metrics are at /metrics\n", "text/plain", {}});
        if (request.method != "GET" && request.method != "HEAD")
            return done({405, "only GET\n", "text/plain", {{"Allow", "GET, HEAD"}}});
        visitors_.push_back(std::move(done));
        if (visitors_.size() == 1) tasks_.spawn(visit());
    }

  private:
    boost::asio::awaitable<void> visit() {
        const auto answers = co_await ask(after(kPatience));
        say(answers ? "" : answers.error().message);
        const std::string text = answers ? metrics_text(*answers) : down_text();
        for (auto& done : std::exchange(visitors_, {}))
            done({200, text, "text/plain; version=0.0.4; charset=utf-8", {}});
    }

    Async<Answers> ask(Instant deadline) {
        PGHERD_CO_TRY(const auto connection, co_await Connection::open(parameters_, deadline));
        Answers answers;
        for (const std::string& question : kQuestions) {
            auto table = co_await connection->query("SHOW " + question, deadline);
            if (!table) co_return std::unexpected(with_context(std::move(table).error(), "SHOW " + question));
            answers.emplace(question, std::move(*table));
        }
        co_return answers;
    }

    void say(const std::string& trouble) {
        if (trouble == trouble_) return;
        trouble_ = trouble;
        if (trouble.empty())
            log_.info("pgbouncer", "PgBouncer answers again");
        else
            log_.warning("pgbouncer", trouble);
    }

    ConnectionParameters parameters_;
    Log& log_;
    std::vector<std::move_only_function<void(HttpResponse)>> visitors_;
    std::string trouble_;
    Tasks tasks_;
};

Result<ConnectionParameters> read_connection(const std::string& text) {
    PGHERD_TRY(auto parameters, sql::parse_connection_string(text));
    parameters.insert({{"port", "6432"}, {"user", "pgbouncer"}, {"dbname", "pgbouncer"}});
    return parameters;
}

int complain(const Error& error, int code) {
    fmt::print(stderr, "pgherd exporter: {}\n", error.message);
    return code;
}

Result<WebConfig> read_web_config(const std::string& path) {
    if (path.empty()) return WebConfig{};
    PGHERD_TRY(const std::string text, read_file(path));
    return parse_web_config(text, path);
}

int serve(Endpoint address, const WebConfig& web, ConnectionParameters parameters) {
    EventLoop loop;
    LogWriter log("exporter");
    const Signals signals(loop, {SIGTERM, SIGINT}, [&](int) { loop.stop(); });
    Exporter exporter(loop, std::move(parameters), log);
    Doorkeeper doorkeeper(web.users);
    const auto server = HttpServer::listen(
        loop, {.listen = std::move(address), .tls = web.tls},
        HttpHandler([&](HttpRequest request, std::move_only_function<void(HttpResponse)> done) {
            if (doorkeeper.lets_in(request)) return exporter.answer(request, std::move(done));
            done({401, "a user and a password are needed\n", "text/plain", {{"WWW-Authenticate", "Basic"}}});
        }));
    if (!server) return complain(server.error(), 1);
    WatchedFiles renewed(loop, [&] {
        if (const Status taken = (*server)->reload_tls(web.tls, "none"); !taken)
            log.error("certificate", "the old certificate stays: " + taken.error().message);
    });
    if (!web.tls.cert_file.empty()) renewed.watch({web.tls.cert_file, web.tls.key_file});
    log.info("listening", fmt::format("metrics are at port {}", (*server)->port()));
    loop.run();
    return 0;
}

}  // namespace

int exporter_main(const std::vector<std::string>& args) {
    std::string connection = current_environment()[kConnectionVariable];
    std::string listen = fmt::format(":{}", kPort);
    ArgumentParser parser("pgherd exporter", "Serves PgBouncer's statistics to Prometheus, at /metrics.",
                          kFooter);
    parser
        .option("--pgBouncer.connectionString", "TEXT", connection,
                "how to reach PgBouncer, as libpq takes it; put a password in the variable instead")
        .otherwise = fmt::format("${}", kConnectionVariable);
    parser.option("--web.listen-address", "ADDRESS", listen, "where to serve").otherwise = listen;
    std::string web_config;
    parser.option("--web.config.file", "FILE", web_config,
                  "who may read, and with which certificate, as for Prometheus' own exporters");
    if (const auto code = parser.read(args)) return *code;
    auto parameters = read_connection(connection);
    if (!parameters) return complain(parameters.error(), 2);
    auto address = parse_endpoint(listen.starts_with(':') ? "*" + listen : listen, kPort);
    if (!address) return complain(with_context(address.error(), "--web.listen-address"), 2);
    const auto web = read_web_config(web_config);
    if (!web) return complain(web.error(), 2);
    return serve(std::move(*address), *web, std::move(*parameters));
}

}  // namespace pgherd::exporter
