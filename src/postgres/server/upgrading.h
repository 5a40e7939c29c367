// This server's part in a major upgrade. postgres/upgrade does the work; here it gets the server's settings,
// programs and sessions, and only one step runs at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "postgres/server/instance.h"
#include "postgres/upgrade/catalogs.h"
#include "postgres/upgrade/job.h"
#include "postgres/upgrade/parameters.h"
#include "postgres/upgrade/steps.h"

namespace pgherd::postgres {

class Instance::Upgrade {
  public:
    explicit Upgrade(Instance& server) : server_(server), workspace_(server.data_dir()) {}

    // Before a running server is adopted: ends the servers that a killed pg_upgrade has left.
    asio::awaitable<void> recover();
    Async<PostgresState> observe(Instant deadline);
    Async<void> step(UpgradeStep step, UpgradePlan plan, Progress progress);
    Async<std::string> piece(std::size_t number);

  private:
    Result<upgrade::Job> job_for(UpgradeStep step, const UpgradeRecord& upgrade, Progress progress) const;
    Result<upgrade::Settings> settings_in_files() const;
    Status write_scratch_settings(const upgrade::Job& job, const std::string& sockets) const;
    Async<void> check_settings(const upgrade::Job& job);
    Async<void> run(UpgradeStep step, UpgradePlan plan, Progress progress);
    Async<void> rehearse(const upgrade::Job& job, const UpgradePlan& plan);
    Async<void> convert(const upgrade::Job& job);
    Async<void> copy(const upgrade::Job& job, const UpgradePlan& plan);
    Status exchange();
    Async<void> discard();

    Instance& server_;
    upgrade::Workspace workspace_;
    std::shared_ptr<bool> cancelled_;  // of the step that runs; null: none does
    Notifier step_ended_;
    std::optional<PostgresState> while_converting_;  // pg_upgrade's own servers are nobody's business
    std::shared_ptr<const upgrade::Manifest> manifest_;
    std::optional<upgrade::RunningServer> rehearsed_;  // until its statistics are restored
};

}  // namespace pgherd::postgres
