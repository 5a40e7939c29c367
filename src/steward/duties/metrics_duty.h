// Runs the exporters that Prometheus scrapes: PostgreSQL's and PgBouncer's. PostgreSQL's logs in as a role
// that may only look at statistics; the steward beside the primary makes it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "steward/core/duty.h"
#include "steward/core/services.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class MetricsDuty : public Duty {
  public:
    explicit MetricsDuty(const Tools& tools)
        : tools_(tools),
          services_(tools.loop, tools.settings.supervisor_socket),
          outermost_services_(tools.loop, tools.settings.outermost_supervisor()) {}

    std::string_view name() const override { return "metrics"; }
    Async<Report> attend(News& news) override;

  private:
    Status choose_protocol(const MonitoringWish& wish);
    Async<std::string> serve_postgres(bool wished);
    Async<std::string> serve_pooler(bool wished);
    // Without a service it must not run.
    Async<void> ensure(std::string_view name, std::optional<supervise::Service> wanted);
    // Gives whether the exporter may look into all databases of the document.
    Async<bool> prepare_role(const Care& care);

    struct Ensured {
        std::optional<supervise::Service> service;
        Instant at;
    };
    const Tools& tools_;
    Services services_;  // PgBouncer's exporter runs where PgBouncer does
    Services outermost_services_;
    std::string web_config_;  // of exporters that serve HTTPS; empty = they serve HTTP
    std::map<std::string, Ensured, std::less<>> ensured_;
};

}  // namespace pgherd::steward
