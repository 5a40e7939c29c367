// Runs the queries of `monitoring.queries`, and turns their rows into metrics.
//
// Each runs read-only in a short session of its own, so it cannot disturb the exporter's. One that fails
// loses its own metrics and no others.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/spec/metric_queries.h"
#include "lib/metrics/exposition.h"
#include "lib/ports/log.h"
#include "steward/exporter/monitor_session.h"
#include "steward/exporter/setbacks.h"

namespace pgherd::exporter {

// Adds nothing if Prometheus would refuse the result. `families`: those that earlier queries have added.
Status add_query_metrics(Exposition& out, const std::string& name, const QueryWish& query,
                         const sql::Table& table, std::set<std::string>& families);

class UserQueries {
  public:
    UserQueries(MetricQueries queries, MonitorSession& session, Log& log)
        : queries_(std::move(queries)), session_(session), log_(log) {}

    // The caller must hold the session.
    asio::awaitable<void> collect(Exposition& out);
    // Why one of them has failed at its last run; empty if none has.
    std::string failure() const;

  private:
    Async<sql::Table> read(const QueryWish& query, Instant deadline);

    MetricQueries queries_;
    MonitorSession& session_;
    Log& log_;
    std::map<std::string, Setbacks> setbacks_;
    std::map<std::string, std::string> errors_;  // the last one that was logged
};

}  // namespace pgherd::exporter
