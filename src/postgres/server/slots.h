// The replication slots of one server.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "postgres/server/instance.h"

namespace pgherd::postgres {

// The slots that pgherd has made, as it notes them in a file of the data directory.
std::set<std::string> read_names(const std::string& path);

class Instance::Slots {
  public:
    explicit Slots(Instance& server) : server_(server) {}

    // slots.cc
    Async<void> sync_slots(std::map<std::string, Lsn> wanted);
    // logical_slots.cc
    Async<void> keep_logical_slots(std::map<std::string, LogicalSlot> wanted);
    Async<void> keep_logical_slot(std::string name, LogicalSlot slot);
    Async<void> drop_former_logical_slots(const std::map<std::string, LogicalSlot>& wanted);
    Async<bool> copy_slots(Upstream source, std::vector<std::string> names, Duration timeout);

  private:
    Instance& server_;
    std::unique_ptr<Connection> slot_session_;  // for sync_slots, as long as slots keep moving
    Instant slot_session_until_;
};

}  // namespace pgherd::postgres
