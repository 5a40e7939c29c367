// PostgreSQL as a source: the figures of the server, those of each database's tables, and the settings.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "steward/exporter/collectors.h"
#include "steward/exporter/monitor_session.h"
#include "steward/exporter/postgres_exporter.h"
#include "steward/exporter/setbacks.h"
#include "steward/exporter/source.h"
#include "steward/exporter/table_rounds.h"
#include "steward/exporter/user_queries.h"

namespace pgherd::exporter {

class PostgresSource : public Source {
  public:
    // `program`: postgres_exporter. Without it the settings are left out.
    PostgresSource(EventLoop& loop, sql::ConnectionParameters parameters, const std::string& program,
                   MetricQueries queries, Log& log);
    asio::awaitable<Scrape> scrape(Depth depth) override;

  private:
    struct Run {
        Setbacks setbacks;
        bool worked = false;
        Duration took{};
    };
    Async<std::string> read_settings();
    // Gives the first error of a collector that must work.
    Async<void> collect(Depth depth, Exposition& out);
    Async<sql::Table> read(const Collector& collector, Run& run);
    void add_own_figures(Exposition& out, bool up, bool troubled, Duration took);

    std::string server_;  // the label: HOST:PORT
    Log& log_;
    MonitorSession session_;
    TableRounds rounds_;
    UserQueries queries_;
    std::optional<PostgresExporter> settings_;
    std::map<std::string_view, Run> runs_;  // by the collector's name
    int major_ = 0;                         // of the server on which they have run
    std::uint64_t scrapes_ = 0;
};

}  // namespace pgherd::exporter
