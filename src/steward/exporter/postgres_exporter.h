// Runs postgres_exporter as a child, for the server's settings (pg_settings_…) and its own metrics.
//
// It listens on a free port of the loopback address, with a password that only this process knows. All its
// collectors are off, so it sees no name that a user has chosen, and enters no user's database.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/http/client.h"
#include "lib/ports/log.h"
#include "lib/process/process.h"
#include "postgres/sql/connection.h"

namespace pgherd::exporter {

// The options that switch off all but the settings. Each version from 0.11 on has other collectors, and
// refuses options that it does not know. So they are taken from its `--help`, and no other place knows of its
// versions.
std::vector<std::string> settings_only_options(std::string_view help);
// Its metrics without those that pgherd reports itself, and with this value of the label `server`.
std::string passed_on(std::string_view metrics, const std::string& server);

class PostgresExporter {
  public:
    PostgresExporter(EventLoop& loop, std::string program, sql::ConnectionParameters server, Log& log);
    ~PostgresExporter() { tasks_.close(); }
    PostgresExporter(const PostgresExporter&) = delete;
    PostgresExporter& operator=(const PostgresExporter&) = delete;

    // An answer without settings is an error.
    Async<std::string> scrape();

  private:
    asio::awaitable<void> keep_running();
    Async<void> serve();
    Async<std::string> read_help();
    // Gives the exit code. The process is killed at the deadline.
    Async<int> run(ProcessOptions options, Instant deadline);
    Async<std::string> fetch();

    std::string program_;
    sql::ConnectionParameters server_;
    Log& log_;
    Processes processes_;
    HttpClient client_;
    std::string url_;
    std::string password_;
    int pid_ = 0;
    int exit_code_ = 0;
    Notifier ended_;
    Instant started_;
    std::string why_down_;  // empty while it runs or starts
    std::optional<Instant> failing_since_;
    Tasks tasks_;
};

}  // namespace pgherd::exporter
