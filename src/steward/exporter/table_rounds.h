// Reads the figures of tables, which only a session in their own database can see.
//
// A scrape begins a round. It visits one database after the other, each for one statement, and keeps what it
// has read. A scrape need not wait for the end of its round: it then shows the earlier figures of the rest.
// Without scrapes there are no visits.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "lib/eventloop/loop.h"
#include "lib/metrics/exposition.h"
#include "lib/ports/log.h"
#include "steward/exporter/monitor_session.h"
#include "steward/exporter/setbacks.h"

namespace pgherd::exporter {

class TableRounds {
  public:
    TableRounds(EventLoop& loop, MonitorSession& session, Log& log)
        : session_(session), log_(log), tasks_(loop.context()) {}
    ~TableRounds() { tasks_.close(); }
    TableRounds(const TableRounds&) = delete;
    TableRounds& operator=(const TableRounds&) = delete;

    // Afterwards the session is the caller's, until resume().
    asio::awaitable<void> hold();
    // Lists the databases, and queues those whose figures are due. The rounds must be held.
    Async<void> plan();
    void resume();
    // Until the round is over, or the deadline has passed.
    asio::awaitable<void> wait(Instant deadline);
    void show(Exposition& out, const std::string& server) const;

  private:
    struct Database {
        std::string name;
        sql::Table tables;
        std::optional<Instant> read;
        Setbacks setbacks;
    };
    asio::awaitable<void> go_round();
    Async<void> visit(std::string oid);
    Async<sql::Table> read_tables(std::string name, std::string encoding);

    MonitorSession& session_;
    Log& log_;
    std::map<std::string, Database> databases_;  // by OID, which a new name does not change
    std::deque<std::string> due_;
    bool held_ = false;
    bool going_ = false;
    Notifier stopped_;
    Tasks tasks_;
};

}  // namespace pgherd::exporter
