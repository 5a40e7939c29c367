// The file in which PostgreSQL keeps a replication slot, pg_replslot/NAME/state. Its layout is
// ReplicationSlotOnDisk in PostgreSQL's slot.c, in the byte order of the machine.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/lsn.h"
#include "lib/base/result.h"

namespace pgherd::postgres {

struct SlotFile {
    Lsn restart;
    Lsn confirmed;
    bool invalidated = false;
    // The file without the mark `synced` (from version 17 on). That mark stays after a promotion, and forbids
    // a standby to advance or to drop the slot.
    std::string unsynced;
};

// Fails if the file is damaged, or has a layout that is not known here.
Result<SlotFile> parse_slot_file(std::string_view bytes);
std::string slot_directory(const std::string& data_dir, const std::string& slot);
Result<SlotFile> read_slot_file(const std::string& data_dir, const std::string& slot);

}  // namespace pgherd::postgres
