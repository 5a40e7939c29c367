// The lines of the members' logs: when they were written, by whom, and which of them are new.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/time.h"

namespace pgherd::ctl {

using Lines = std::vector<std::string>;

// The time near the beginning of a line. A zone that has only a name, other than UTC, is taken as this
// machine's.
std::optional<WallTime> time_in(std::string_view line);

// The text in a line of the supervisor, `TIME [SERVICE] TEXT`.
std::string_view text_of_service(std::string_view line);
// Whether pgherd has written this text, and not PostgreSQL, with which the agent may share its output.
bool is_written_by_pgherd(std::string_view text);
// Whether the steward repeats an event from PostgreSQL's own log files in this text.
bool repeats_postgres(std::string_view text);

// Of two views of the end of one log, the lines that only the later one has.
Lines lines_after(const Lines& earlier, const Lines& later);

// Without the control characters by which a logged statement could steer the terminal.
std::string printable(std::string_view text);

}  // namespace pgherd::ctl
