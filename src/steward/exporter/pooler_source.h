// PgBouncer as a source. Every scrape opens a new connection, so that a restart of PgBouncer needs no care.
#pragma once

#include <utility>

#include "postgres/sql/connection.h"
#include "steward/exporter/metrics.h"
#include "steward/exporter/source.h"

namespace pgherd::exporter {

class PoolerSource : public Source {
  public:
    explicit PoolerSource(sql::ConnectionParameters parameters) : parameters_(std::move(parameters)) {}
    asio::awaitable<Scrape> scrape(Depth depth) override;

  private:
    Async<Answers> ask(Depth depth);

    sql::ConnectionParameters parameters_;
};

}  // namespace pgherd::exporter
