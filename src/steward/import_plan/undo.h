// The statements around an entry of a dump that pg_dump leaves to pg_restore, or does not write at all.
#pragma once

#include <string>

#include "steward/import_plan/archive.h"

namespace pgherd::importing {

// Takes back the entry's statements. Empty if only dropping the object that it belongs to can do so.
std::string undo_statement(const ArchiveEntry& entry);
// Empty if this kind of object has no owner of its own.
std::string owner_statement(const ArchiveEntry& entry);

}  // namespace pgherd::importing
