// The moment that a restore brings back, as people name it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/lsn.h"
#include "lib/base/time.h"

namespace pgherd::care {

struct Target {
    enum class Kind { latest, time, lsn, transaction, name, backup };
    Kind kind = Kind::latest;
    std::string text = "latest";  // as PostgreSQL reads it; the label of a backup
    WallTime time;
    std::string zone;  // if not empty, `time` is what the clocks show there, and must be converted first
    Lsn lsn;
    std::uint64_t transaction = 0;
    Timeline timeline;  // that has the LSN or the transaction, if people have said so: "0/3000060@2"
};

// "latest", a time (written_time.h), "0/3000060", the ID of a transaction, the label of a backup, or the name
// of a restore point. "name:latest" is the restore point of that name.
Result<Target> parse_target(std::string_view text, WallTime now);
Target time_target(WallTime time);

}  // namespace pgherd::care
