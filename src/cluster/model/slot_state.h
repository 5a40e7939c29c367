// A replication slot, as pg_replication_slots shows it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "lib/base/lsn.h"

namespace pgherd {

struct SlotState {
    std::string name;
    bool logical = false;
    std::string database;
    std::string plugin;
    bool active = false;
    bool failover = false;  // from version 17 on: synchronized_standby_slots holds its consumer back
    bool synced = false;    // from version 17 on: on a standby nobody but PostgreSQL may advance or drop it
    bool two_phase = false;
    bool outdated = false;  // a copy that is no longer of the same kind as the slot of the leader
    std::optional<Lsn> restart_lsn;
    std::optional<Lsn> confirmed_flush_lsn;
    bool lost = false;        // wal_status = 'lost'
    bool holds_rows = false;  // it has an xmin: VACUUM keeps what its standby may still read
    bool operator==(const SlotState&) const = default;
};

// What has happened to a permanent logical slot. It is reported until an administrator drops the slot.
enum class SlotDamage {
    invalidated,  // a standby's copy may still be whole
    recreated,    // its consumer has missed changes, whichever copy it reads
};
using BrokenSlots = std::map<std::string, SlotDamage>;

}  // namespace pgherd
