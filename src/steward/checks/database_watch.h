// Keeps the vitals of the primary's databases up to date.
//
// A database is entered for a few statements, after rows were written in it or once a day. Whatever goes
// wrong in one database is a finding about that database alone.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "steward/checks/server_watch.h"
#include "steward/checks/vitals_queries.h"

namespace pgherd::steward {

class DatabaseWatch {
  public:
    DatabaseWatch(const Tools& tools, ServerWatch& server) : tools_(tools), server_(server) {}

    // Never returns. `changed` is called after each round.
    asio::awaitable<void> run(std::function<void()> changed);
    std::vector<care::DatabaseVitals> vitals() const;

  private:
    struct Database {
        care::DatabaseVitals vitals;
        std::string writes;  // at the last successful visit
        Instant visit_again;
        int failures = 0;  // in a row
    };
    asio::awaitable<int> visit_all();
    asio::awaitable<void> visit(ListedDatabase listed);

    const Tools& tools_;
    ServerWatch& server_;
    std::map<std::string, Database> databases_;  // by OID
    std::optional<std::int64_t> rows_written_;   // before the last round; absent if it has left work
};

}  // namespace pgherd::steward
