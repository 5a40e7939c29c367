// Before a switchover, loads the blocks that are in the primary's shared buffers into the successor's. The
// steward beside the primary does this, and its agent waits for it.
//
// No extension is created. The functions of pg_buffercache and pg_prewarm are declared as temporary ones on
// the primary, and reach the standby by replication. A failure only leaves the cache cold.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "steward/core/duty.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class WarmUpDuty : public Duty {
  public:
    explicit WarmUpDuty(const Tools& tools) : tools_(tools) {}

    std::string_view name() const override { return "warm_up"; }
    Async<Report> attend(News& news) override;
    void show(api::DutyReport& shown) const override { shown.warming = warming_; }

  private:
    struct Run {
        const News& news;
        api::ClusterMember successor;
        Instant deadline;
        std::int64_t loaded = 0;  // blocks

        bool goes_on() const;
    };
    // Some blocks of one file, as the parameters of the statement that loads them.
    using Extent = std::vector<std::string>;

    Async<void> warm(Run& run);
    Async<sql::Table> read_hot_blocks(Instant deadline);
    Async<void> warm_database(Run& run, std::string database, std::vector<Extent> extents);

    const Tools& tools_;
    std::optional<bool> warming_;
    std::string successor_;  // of the preparation that `warming_` is about
};

}  // namespace pgherd::steward
