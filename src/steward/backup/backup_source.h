// Whose files a backup reads.
//
// It is a standby where one is healthy, so that the primary keeps its disk for its clients. For that, each
// standby runs pgBackRest's server, which lends the files over TLS to members with a certificate of the
// cluster. Where it cannot be reached, the primary's own files do as well.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/eventloop/watched_files.h"
#include "steward/core/duty.h"
#include "steward/core/services.h"
#include "steward/core/situation.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class BackupSource {
  public:
    explicit BackupSource(const Tools& tools) : tools_(tools) {}

    // Makes a standby restart its server when the primary changes. The server reads its list of clients only
    // at its start, and a process that still serves the former primary would keep the backup lock. Call this
    // after pgBackRest's configuration has been written.
    void note_primary(const Situation& now);
    // The same restart on a promoted standby. It is left until the first backup, which needs the lock, so
    // that it does not delay archiving.
    Async<void> note_own_promotion();
    // Restarts a running server whose certificate or CAs have changed, and wakes the duty when they do. The
    // server keeps running on a member that has become the primary.
    asio::awaitable<void> follow_certificates();
    // Afterwards this member lends its files, if it has a certificate and a port for that.
    Async<void> lend();
    // Afterwards it does not.
    Async<void> keep();
    // For other members: where to ask, and what is where here.
    void show(api::DutyReport& shown) const;

    struct Standby {
        std::string name;
        std::string copy;                  // see copy_identity()
        std::vector<std::string> options;  // with which pgBackRest reads its files
    };
    asio::awaitable<std::optional<Standby>> find(const Situation& now, const std::set<std::string>& excluded);

  private:
    const Tools& tools_;
    Services services_{tools_.loop, tools_.settings.outermost_supervisor()};
    WatchedFiles certificates_{tools_.loop, tools_.look_again};
    std::optional<supervise::Service> lent_;  // as it runs
    std::string primary_;                     // part of the service, so that a change restarts it
    bool stopped_ = false;  // for certain; under an outer supervisor it outlives the whole member
};

}  // namespace pgherd::steward
