// Brings a running cluster back to an earlier moment.
//
// The restored instance is made beside the data directory of the primary, and recovers there to the target,
// while the cluster serves on. So a target that does not exist, a damaged backup or a repository that is away
// costs nothing but time. Only then the agent exchanges the directories, which is a restart for clients. The
// other members see a new timeline that has left theirs, and follow it by pg_rewind or a new copy, as after
// any failover.
#pragma once

#include <functional>
#include <string>

#include "postgres/backups/catalog.h"
#include "postgres/server/identity.h"
#include "steward/backup/draft.h"
#include "steward/backup/pgbackrest.h"
#include "steward/core/agent_api.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class Restore {
  public:
    // `progress` is told in a few words what is going on.
    Restore(const Tools& tools, const PgBackRest& pgbackrest, AgentApi& agent,
            std::function<void(std::string)> progress);

    // Only beside the primary. Gives what has become of it, for people.
    Async<std::string> run(care::Target target);
    // Removes what an interrupted restore has left, and never the data from before a restore.
    static Status clear(const Tools& tools);

  private:
    // Waits until the repositories have the WAL until now. If they get it too late, that is an error only
    // where it is `needed`.
    Async<WalPosition> archive_the_present(bool needed, Duration patience);
    Async<void> restore(const care::Target& target, WalPosition present,
                        const std::vector<care::BackupSeen>& backups);
    Async<Timeline> claim_timeline();
    Async<void> recover(const care::Target& target, Timeline from);

    const Tools& tools_;
    const PgBackRest& pgbackrest_;
    AgentApi& agent_;
    std::function<void(std::string)> progress_;
    Draft draft_;
    postgres::Identity identity_;
    Timeline claimed_;  // of the restored instance
};

}  // namespace pgherd::steward
