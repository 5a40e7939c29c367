// A replication slot, as pg_replication_slots shows it.
#pragma once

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
    bool failover = false;  // PostgreSQL 17's own synchronised slots
    std::optional<Lsn> restart_lsn;
    std::optional<Lsn> confirmed_flush_lsn;
    bool lost = false;        // wal_status = 'lost'
    bool holds_rows = false;  // it has an xmin: VACUUM keeps what its standby may still read
};

}  // namespace pgherd
