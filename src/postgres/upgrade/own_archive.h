// A WAL archive that the user's own commands write and read.
//
// The upgraded cluster starts on timeline 1. A standby that finds a timeline history file of the old version
// in the archive tries to follow that timeline, and does not start. pgherd's own repositories keep the
// versions apart.
#pragma once

#include <functional>
#include <string>

#include "postgres/upgrade/job.h"

namespace pgherd::postgres::upgrade {

struct OwnArchive {
    bool written = false;  // by the user's archive_command or archive_library
    // The user's restore_command for a directory and a file name. Empty if there is none.
    std::function<std::string(const std::string&, const std::string&)> restore_command;
};

// Asks the archive for the history files as the new version would, from the rehearsal's empty instance. A
// command that chooses its location by the file PG_VERSION therefore passes.
Async<void> try_archive(const Job& job, const OwnArchive& archive);

}  // namespace pgherd::postgres::upgrade
