#include "cli/main/supervisor_outline.h"

#include "lib/base/text.h"
#include "supervisor/cli/command.h"
#include "supervisor/daemon/run.h"

namespace pgherd::app {
namespace {

ArgumentOutline pebble_option_outline(const pebble_cli::OptionSpec& option) {
    ArgumentOutline outline{.help = std::string(option.help)};
    for (const std::string_view name : {option.letter, option.name})
        if (!name.empty()) outline.names.emplace_back(name);
    if (option.takes_value) outline.value = option.choices.empty() ? "VALUE" : option.choices;
    if (!option.choices.empty()) outline.choices = split(option.choices, '|');
    return outline;
}

CommandOutline pebble_command_outline(const pebble_cli::Command& command) {
    CommandOutline outline{.name = std::string(command.name),
                           .summary = std::string(command.summary),
                           .about = std::string(command.about.empty() ? command.summary : command.about),
                           .usage = std::string(trim("[OPTIONS] " + std::string(command.words)))};
    for (const pebble_cli::OptionSpec& option : command.options)
        outline.options.push_back(pebble_option_outline(option));
    // `run` and `enter` are the daemon's.
    if (command.run == nullptr) outline.more = supervisor::supervisor_help();
    return outline;
}

}  // namespace

CommandOutline supervisor_outline() {
    CommandOutline outline{
        .about = "Runs services as Pebble does, and controls the services of a running supervisor.",
        .usage = "COMMAND [OPTIONS]"};
    for (const pebble_cli::Command& command : pebble_cli::commands())
        if (!command.group.empty()) outline.commands.push_back(pebble_command_outline(command));
    return outline;
}

}  // namespace pgherd::app
