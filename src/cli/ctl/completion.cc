#include "cli/ctl/completion.h"

#include "lib/command_line/completion.h"

namespace pgherd::ctl {

std::string completion_script(const ArgumentParser& parser, const std::string& shell) {
    CommandOutline verbs = outline_of(parser);
    verbs.name = "ctl";
    return pgherd::completion_script({.name = "pgherd", .commands = {std::move(verbs)}},
                                     shell_named(shell).value_or(Shell::bash));
}

}  // namespace pgherd::ctl
