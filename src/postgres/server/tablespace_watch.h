// Keeps a standby out of the tablespaces of a primary that runs on the same file system, as under `pgherd
// up`.
//
// CREATE TABLESPACE cannot be refused, and PostgreSQL cannot replay it into another directory. So the standby
// is killed as soon as the primary has linked the tablespace, and its data directory is marked as incomplete.
// The agent then moves it aside, and the new clone gets directories of its own (Copying).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "lib/eventloop/file_events.h"
#include "postgres/host/neighbors.h"
#include "postgres/server/host.h"
#include "postgres/server/process.h"
#include "postgres/server/runtime.h"
#include "postgres/server/settings.h"

namespace pgherd::postgres {

// Called before a stopped instance is rewound or follows another server. If that would write into a local
// primary's tablespace, marks the instance for a new clone and fails.
Status avoid_shared_tablespaces(const Host& host);

class TablespaceWatch {
  public:
    TablespaceWatch(Runtime& runtime, const Host& host, Process& process, const Settings& settings)
        : runtime_(runtime), host_(host), process_(process), settings_(settings) {}

    // Called at each observation.
    void look(const PostgresState& state);

  private:
    void check();
    asio::awaitable<void> kill_standby();

    Runtime& runtime_;
    const Host& host_;
    Process& process_;
    const Settings& settings_;

    // The standby, its upstream and the timeline for which the processes of this machine were last searched.
    std::optional<std::tuple<pid_t, std::string, std::uint16_t, Timeline>> searched_;
    std::optional<Neighbor> primary_;
    std::unique_ptr<FileEvents> links_changed_;
};

}  // namespace pgherd::postgres
