// Notices when the supervisor or one of its services runs a binary that has been replaced. policy/binaries.h
// decides what follows. The agent does the same for PostgreSQL.
//
// Pebble's API has no process IDs, so the services are found among the steward's siblings, by their
// arguments. The supervisor is asked only when one of those is outdated.
#pragma once

#include "steward/core/duty.h"
#include "steward/core/services.h"
#include "steward/core/tools.h"
#include "steward/policy/binaries.h"

namespace pgherd::steward {

class BinariesDuty : public Duty {
  public:
    explicit BinariesDuty(const Tools& tools)
        : tools_(tools), services_(tools.loop, tools.settings.supervisor_socket) {}

    std::string_view name() const override { return "binaries"; }
    Async<Report> attend(News& news) override;

  private:
    Async<care::BinaryFacts> gather();

    const Tools& tools_;
    Services services_;
    care::BinaryPlan plan_;
    Instant next_look_;
};

}  // namespace pgherd::steward
