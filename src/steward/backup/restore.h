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

#include "postgres/host/identity.h"
#include "steward/backup/recovery.h"
#include "steward/backup/repositories.h"
#include "steward/core/agent_api.h"
#include "steward/core/duty.h"

namespace pgherd::steward {

class Restore {
  public:
    // `progress` is told in a few words what is going on.
    Restore(const Tools& tools, const PgBackRest& pgbackrest, AgentApi& agent, const News& news,
            std::function<void(std::string)> progress);

    // The last moment at which the order can be cancelled (Orders::commit).
    using Commit = std::function<Status(JsonObject)>;
    // Only beside the primary. `repositories` is what is known of them already. An order that was committed
    // goes on with its takeover. Gives what has become of it, for people.
    Async<std::string> run(JsonObject order, Repositories repositories, Commit commit);
    // Removes what an interrupted restore has left, and never the data from before a restore.
    static Async<void> clear(const Tools& tools);

  private:
    // Waits until the repositories have the WAL until now, or the time is over.
    Async<WalPosition> archive_the_present(Duration patience);
    Async<care::Target> prepare(const JsonObject& order, Repositories& repositories);
    Status copy_histories(Timeline from, Timeline present) const;
    Async<Timeline> claim_timeline();
    Async<void> take_over();
    bool has_taken_over() const;

    const Tools& tools_;
    AgentApi& agent_;
    const News& news_;
    std::function<void(std::string)> progress_;
    Draft draft_;
    postgres::Identity identity_;
    Timeline claimed_;  // of the restored instance
};

}  // namespace pgherd::steward
