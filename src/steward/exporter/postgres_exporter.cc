#include "steward/exporter/postgres_exporter.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <cstring>

#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "lib/base/files.h"
#include "lib/base/memory_file.h"
#include "lib/base/random_password.h"
#include "lib/base/text.h"
#include "lib/http/ask.h"
#include "lib/metrics/exposition.h"
#include "steward/exporter/monitor_session.h"
#include "steward/exporter/web_config.h"

namespace pgherd::exporter {
namespace {

using namespace std::chrono_literals;

constexpr Duration kChildPatience = 3s;  // for an answer, and for its port after a start
constexpr Duration kHelpPatience = 20s;
constexpr Duration kFirstRestart = 500ms;  // doubles each time
constexpr Duration kLongestRestart = 30s;
constexpr Duration kReplaceAfter = 1min;  // of failed scrapes; by then the status has named them
constexpr std::array<std::string_view, 3> kOwnFamilies{"pg_up", "pg_exporter_", "pg_scrape_collector_"};

constexpr auto kLibpqVariables =
    std::to_array<std::pair<const char*, const char*>>({{"host", "PGHOST"},
                                                        {"port", "PGPORT"},
                                                        {"user", "PGUSER"},
                                                        {"dbname", "PGDATABASE"},
                                                        {"password", "PGPASSWORD"},
                                                        {"sslrootcert", "PGSSLROOTCERT"},
                                                        {"sslcert", "PGSSLCERT"},
                                                        {"sslkey", "PGSSLKEY"}});

// Another program may take it first. The child then ends, and gets another one.
Result<std::uint16_t> free_port() {
    const Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const any = static_cast<sockaddr*>(static_cast<void*>(&address));
    if (!socket || ::bind(socket.get(), any, size) != 0 || ::getsockname(socket.get(), any, &size) != 0)
        return fail(fmt::format("cannot find a free port on 127.0.0.1: {}", std::strerror(errno)));
    return ntohs(address.sin_port);
}

// Its connection string cannot hold a blank, so the values go into libpq's variables.
Environment child_environment(sql::ConnectionParameters server) {
    Environment environment = current_environment();
    // It knows no mode in which TLS is optional.
    const std::string& mode = server["sslmode"];
    const bool needs_tls = mode == "require" || mode.starts_with("verify-");
    environment["DATA_SOURCE_NAME"] = "sslmode=" + (needs_tls ? mode : "disable");
    for (const auto& [key, variable] : kLibpqVariables)
        if (!server[key].empty()) environment[variable] = server[key];
    environment["PGAPPNAME"] = kApplicationName;
    environment["PGOPTIONS"] = monitor_settings("30s");
    return environment;
}

}  // namespace

std::vector<std::string> settings_only_options(std::string_view help) {
    std::vector<std::string> options;
    for (const std::string& line : split(help, '\n')) {
        std::string_view name = trim(line);
        if (!name.starts_with("--")) continue;
        name = name.substr(0, name.find(' ')).substr(name.starts_with("--[no-]") ? 7 : 2);
        if (name == "disable-default-metrics") options.push_back(fmt::format("--{}", name));
        // A longer name, such as collector.stat_statements.limit, is a setting of a collector.
        if (name.starts_with("collector.") && std::ranges::count(name, '.') == 1 && !name.contains('='))
            options.push_back(fmt::format("--no-{}", name));
    }
    return options;
}

std::string passed_on(std::string_view metrics, const std::string& server) {
    constexpr std::string_view kLabel = "server=\"";
    const std::string value = label_value(server);
    std::string text;
    for (std::string& line : split(metrics, '\n')) {
        const bool head = line.starts_with("# HELP ") || line.starts_with("# TYPE ");
        const std::string_view name = std::string_view(line).substr(head ? 7 : 0);
        if (line.empty() ||
            std::ranges::any_of(kOwnFamilies, [&](auto own) { return name.starts_with(own); }))
            continue;
        if (const auto label = line.find(kLabel); !head && label != std::string::npos) {
            const std::size_t begin = label + kLabel.size();
            line.replace(begin, line.find('"', begin) - begin, value);
        }
        text += line;
        text += '\n';
    }
    return text;
}

PostgresExporter::PostgresExporter(EventLoop& loop, std::string program, sql::ConnectionParameters server,
                                   Log& log)
    : program_(std::move(program)),
      server_(std::move(server)),
      log_(log),
      processes_(loop, Processes::Orphans::ignore),
      client_(loop),
      started_(boottime_now()),
      tasks_(loop.context()) {
    tasks_.spawn(keep_running());
}

asio::awaitable<void> PostgresExporter::keep_running() {
    for (Duration pause = kFirstRestart;; pause = std::min(2 * pause, kLongestRestart)) {
        const Status served = co_await serve();
        why_down_ = served.error().message;
        log_.warning("postgres_exporter", why_down_);
        if (boottime_now() - started_ > kLongestRestart) pause = kFirstRestart;
        co_await pause_for(pause);
    }
}

// Gives why it has ended.
Async<void> PostgresExporter::serve() {
    url_.clear();
    started_ = boottime_now();
    PGHERD_CO_TRY(const std::string help, co_await read_help());
    PGHERD_CO_TRY(password_, random_password());
    PGHERD_CO_TRY(const std::string verifier, bcrypt_of_random(password_));
    PGHERD_CO_TRY(const Descriptor web,
                  memory_file(fmt::format("basic_auth_users: {{pgherd: \"{}\"}}\n", verifier)));
    PGHERD_CO_TRY(const std::uint16_t port, free_port());
    ProcessOptions options;
    options.command = {program_, fmt::format("--web.listen-address=127.0.0.1:{}", port),
                       "--web.config.file=/proc/self/fd/0", "--log.level=error"};
    for (std::string& option : settings_only_options(help)) options.command.push_back(std::move(option));
    options.environment = child_environment(server_);
    options.standard_input = web.get();
    options.standard_output = options.standard_error = STDERR_FILENO;
    url_ = fmt::format("http://127.0.0.1:{}/metrics", port);
    started_ = boottime_now();
    why_down_.clear();
    failing_since_.reset();
    PGHERD_CO_TRY(const int code, co_await run(std::move(options), Instant::max()));
    co_return fail(fmt::format("exited with exit code {}", code));
}

Async<std::string> PostgresExporter::read_help() {
    PGHERD_CO_TRY(const Descriptor help, memory_file(""));
    ProcessOptions options;
    options.command = {program_, "--help"};
    options.environment = current_environment();
    options.standard_output = options.standard_error = help.get();
    PGHERD_CO_TRY(const int code, co_await run(std::move(options), after(kHelpPatience)));
    if (code != 0) co_return fail(fmt::format("exited with exit code {} when run with --help", code));
    co_return read_file(fmt::format("/proc/self/fd/{}", help.get()));
}

Async<int> PostgresExporter::run(ProcessOptions options, Instant deadline) {
    options.parent_death_signal = SIGKILL;
    options.join_our_group = true;
    PGHERD_CO_TRY(pid_, processes_.start(options, [this](int code) {
        pid_ = 0;
        exit_code_ = code;
        ended_.notify();
    }));
    while (pid_ != 0 && boottime_now() < deadline) co_await ended_.wait(deadline);
    if (pid_ != 0) std::ignore = processes_.signal(pid_, SIGKILL);
    while (pid_ != 0) co_await ended_.wait(Instant::max());
    co_return exit_code_;
}

Async<std::string> PostgresExporter::scrape() {
    auto text = co_await fetch();
    // It does not listen yet.
    while (!text && why_down_.empty() && boottime_now() - started_ < kChildPatience) {
        co_await pause_for(50ms);
        text = co_await fetch();
    }
    if (text) {
        failing_since_.reset();
        co_return text;
    }
    if (!failing_since_) failing_since_ = boottime_now();
    if (pid_ != 0 && why_down_.empty() && boottime_now() - *failing_since_ > kReplaceAfter)
        std::ignore = processes_.signal(pid_, SIGKILL);
    co_return fail(fmt::format("{} failed: {}", program_, text.error().message));
}

Async<std::string> PostgresExporter::fetch() {
    if (!why_down_.empty()) co_return fail(why_down_);
    if (url_.empty()) co_return fail("still starting");
    const HttpHeaders login{basic_authorization("pgherd", password_)};
    PGHERD_CO_TRY(HttpClientResponse answer,
                  co_await ask(client_, "GET", url_, login, "", after(kChildPatience)));
    if (answer.status != 200) co_return fail(fmt::format("returned HTTP status {}", answer.status));
    if (!answer.body.contains("\npg_settings_")) co_return fail("reported no settings; see its log");
    co_return std::move(answer.body);
}

}  // namespace pgherd::exporter
