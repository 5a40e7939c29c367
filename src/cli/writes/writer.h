// The loop: one value per transaction, one transaction per interval, one connection at a time.
//
// A value is acknowledged, or its outcome is unknown; it is never written twice. Whatever goes wrong, the
// connection is dropped and all hosts are tried again: the error may mean that this server is no primary any
// more.
#pragma once

#include "cli/writes/options.h"
#include "cli/writes/report.h"

namespace pgherd::writes {

class Writer {
  public:
    Writer(EventLoop& loop, const Options& options);

    // Writes until the duration is over or somebody has called stop(). An error: it could not even begin.
    Async<void> run();
    void stop();
    const RunLog& log() const { return log_; }

  private:
    Async<void> begin();
    // Gives whether there is a connection: not if `until` has passed or stop() was called.
    asio::awaitable<bool> connect(Mono until);
    Async<void> prepare_table();
    Async<void> choose_first_value();
    asio::awaitable<void> write_one();
    // Asks on the connection, and drops it after any error.
    Async<sql::Table> ask(std::string sql, std::vector<std::string> parameters, Duration patience);
    asio::awaitable<void> sleep_until(Mono when);
    void show_progress();

    EventLoop& loop_;
    const Options& options_;
    std::string insert_;
    std::optional<Connected> connected_;
    std::optional<HostRace> race_;  // while there is no connection
    std::int64_t next_value_ = 1;
    std::string sqlstate_;  // of the latest error; empty if the connection broke or the time was up
    bool stopped_ = false;
    Notifier stopping_;
    Mono next_progress_;
    RunLog log_;
};

}  // namespace pgherd::writes
