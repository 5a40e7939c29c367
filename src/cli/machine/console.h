// How these commands report, and run other commands.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "lib/base/result.h"
#include "lib/base/time.h"

namespace pgherd::machine {

// One line on standard output. It is flushed, so that progress also shows through a pipe.
void say_line(const std::string& line);
template <class... Arguments>
void say(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    say_line(fmt::format(format, std::forward<Arguments>(arguments)...));
}

Status confirm_unless(bool force, const std::string& question, std::string_view what);
// Prints the error, if any, and returns the exit code.
int finish(std::string_view command, const Status& status);

// Returns the program's output, or an error if its exit code is not 0.
Result<std::string> run_program(std::vector<std::string> words);

}  // namespace pgherd::machine
