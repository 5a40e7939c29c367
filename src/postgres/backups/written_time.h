// Times as people and their programs write them: ISO 8601, PostgreSQL's log, `date`, git and mail.
//
// The parts may come in any order. A date is never guessed: it has the year first, or the month as a word.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.h"
#include "lib/base/time.h"

namespace pgherd::care {

struct WrittenTime {
    WallTime time;     // if there is a zone's name, this is what the clocks there show
    std::string zone;  // a name such as "Europe/Berlin", which only the machine's database can resolve
};

// Nothing: the text has no time of day or begins with another word, so it is something else. An error: it is
// a time, but wrong or ambiguous. `now` is for "10 minutes ago".
Result<std::optional<WrittenTime>> read_written_time(std::string_view text, WallTime now);

}  // namespace pgherd::care
