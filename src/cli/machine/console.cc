#include "cli/machine/console.h"

#include "cli/ctl/terminal.h"
#include "lib/base/command_words.h"
#include "lib/base/files.h"
#include "lib/eventloop/complete.h"
#include "lib/process/start_process.h"
#include "platform/roster/layout.h"
#include "postgres/host/child.h"

namespace pgherd::machine {

void say_line(const std::string& line) {
    write_all(STDOUT_FILENO, line + "\n");
}

Status confirm_unless(bool force, const std::string& question, std::string_view what) {
    ctl::ProcessTerminal terminal;
    return force ? Status() : ctl::confirm(terminal, question, what);
}

int finish(std::string_view command, const Status& status) {
    if (status) return 0;
    fmt::print(stderr, "pgherd {}: {}\n", command, status.error().message);
    return status.error().code == ErrorCode::invalid ? 2 : 1;
}

Result<std::string> run_program(std::vector<std::string> words) {
    constexpr Duration kLongestShutdown = std::chrono::minutes(10);
    const std::string command = join_command(words);
    PGHERD_TRY(words.front(), find_executable(words.front(), kUnitPath));
    const postgres::Identity own;
    EventLoop loop;
    PGHERD_TRY(
        postgres::ChildResult result,
        complete(loop, postgres::run_child(own, {std::move(words), postgres::tool_environment(own, {})},
                                           after(kLongestShutdown))));
    if (!result.succeeded()) return fail(fmt::format("`{}` {}", command, result.describe()));
    return std::move(result.output);
}

}  // namespace pgherd::machine
