// Lets autovacuum catch up after a promotion or a crash.
//
// Autovacuum goes by counters that are neither replicated nor kept through a crash. ANALYZE estimates the
// dead rows from a sample, and autovacuum then does the rest. So each table that has not been analyzed since
// is analyzed once: one at a time, throttled, and like autovacuum giving way to whoever needs its lock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "steward/checks/server_watch.h"

namespace pgherd::steward {

class CatchUp {
  public:
    CatchUp(const Tools& tools, ServerWatch& server)
        : tools_(tools), server_(server), lookout_(tools.loop.context()) {}
    ~CatchUp() { lookout_.close(); }
    CatchUp(const CatchUp&) = delete;
    CatchUp& operator=(const CatchUp&) = delete;

    // Never returns. `changed` is called when the finding may have changed.
    asio::awaitable<void> run(std::function<void()> changed);
    care::Finding finding() const;

  private:
    struct Database {
        std::string newest_table;  // its OID at the first visit; later tables have complete counters
        bool done = false;
        std::string problem;
    };
    bool applies() const;
    Duration first_pause() const;
    Async<bool> visit_all(const std::function<void()>& changed);
    Async<void> visit(std::string name, Database& database, const std::function<void()>& changed);
    asio::awaitable<void> give_way(pid_t process);

    const Tools& tools_;
    ServerWatch& server_;
    std::int64_t counters_since_ = 0;
    std::map<std::string, Database> databases_;  // by OID
    int rounds_ = 0;
    bool analyzing_ = false;
    Tasks lookout_;
};

}  // namespace pgherd::steward
