// The end of a restore: the agent exchanges the data directory for the restored instance.
#pragma once

#include "steward/backup/backup_ports.h"
#include "steward/core/agent_api.h"

namespace pgherd::steward {

struct Takeover {
    Clock& clock;
    AgentApi& agent;
    BackupWork& work;
    const News& news;

    // `resumed`: an earlier steward may have asked the agent already.
    Async<Achievement> run(Restored restored, bool resumed);
};

// The note of a committed order.
void fields(Codec& codec, Restored& restored);

}  // namespace pgherd::steward
