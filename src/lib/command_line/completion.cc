#include "lib/command_line/completion.h"

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr const char* kFiles = ":files";
constexpr const char* kDirectories = ":directories";

// For bash and zsh alike. It avoids the names of zsh's own variables, such as `words` and `options`.
constexpr std::string_view kOffer = R"(# Sets `offer` for the word $1, which follows the other arguments.
_{program}_offer() {{
    local current=$1 at={program} word value= flags=
    shift
    for word in "$@"; do
        if [[ -n $value ]]; then
            # bash makes three words of --dir=DIR.
            [[ $word == "=" ]] || value=
            continue
        fi
        case "$at $word" in
{steps}        esac
    done
    offer=${{value#+}}
    [[ -z $value ]] || return 0
    case $at in
{offers}    esac
    [[ $current != -* ]] || offer="$flags --help"
}}
)";

constexpr std::string_view kBash = R"({offer}_{program}() {{
    local offer current=${{COMP_WORDS[COMP_CWORD]#=}}
    _{program}_offer "$current" "${{COMP_WORDS[@]:1:COMP_CWORD-1}}"
    case $offer in
        :files) compopt -o default 2>/dev/null; COMPREPLY=() ;;
        :directories) compopt -o dirnames 2>/dev/null; COMPREPLY=() ;;
        *) COMPREPLY=($(compgen -W "$offer" -- "$current")) ;;
    esac
}}
complete -F _{program} {program}
)";

constexpr std::string_view kZsh = R"(#compdef {program}
{offer}_{program}() {{
    local offer
    _{program}_offer "$PREFIX" "${{(@)words[2,CURRENT-1]}}"
    case $offer in
        :files) _files ;;
        :directories) _files -/ ;;
        *) compadd -- ${{=offer}} ;;
    esac
}}
if [[ $funcstack[1] == _{program} ]]; then _{program} "$@"; else compdef _{program} {program}; fi
)";

constexpr std::string_view kFish = R"(# Whether the command that has been typed so far matches the pattern.
function __{program}_at
    set -l at {program}
    for word in (commandline -opc)
        contains -- "$at $word" {paths}; and set at "$at $word"
    end
    string match -q -- $argv[1] $at
end
complete -c {program} -f -l help -d 'Print the help'
{lines})";

struct Place {
    std::string path;  // "pgherd ctl list"
    const CommandOutline* command;
    std::string flags;  // its options and those of the commands above it, each after a blank
};

// Subcommands come first, as their options hide those of the same name above them.
void add_places(const CommandOutline& command, const std::string& path, std::string flags,
                std::vector<Place>& places) {
    for (const ArgumentOutline& option : command.options) flags += " " + join(option.names, " ");
    for (const CommandOutline& below : command.commands)
        add_places(below, path + " " + below.name, flags, places);
    places.push_back({path, &command, std::move(flags)});
}

std::string offer_for(const ArgumentOutline& argument) {
    if (argument.value == "DIR") return kDirectories;
    for (const char* name : {"FILE", "SPEC", "CONFIG", "REPORT"})
        if (argument.value == name) return kFiles;
    return join(argument.choices, " ");
}

std::string offer_for_words(const CommandOutline& command) {
    for (const ArgumentOutline& word : command.words)
        if (std::string offer = offer_for(word); !offer.empty()) return offer;
    return "";
}

std::string offer_function(const std::vector<Place>& places) {
    std::string steps;
    std::string offers;
    for (const auto& [path, command, flags] : places) {
        const char* or_below = command->commands.empty() ? "" : "*";
        for (const ArgumentOutline& option : command->options) {
            if (option.value.empty()) continue;
            std::vector<std::string> patterns;
            patterns.reserve(option.names.size());
            for (const std::string& name : option.names)
                patterns.push_back(fmt::format(R"("{}"{}" {}")", path, or_below, name));
            steps += fmt::format("            {}) value='+{}' ;;\n", join(patterns, "|"), offer_for(option));
        }
        std::string offer = offer_for_words(*command);
        for (const CommandOutline& below : command->commands) {
            steps += fmt::format("            \"{} {}\") at=\"$at $word\" ;;\n", path, below.name);
            offer += " " + below.name;
        }
        offers += fmt::format("        \"{}\") offer='{}' flags='{}' ;;\n", path, trim(offer), trim(flags));
    }
    return fmt::format(kOffer, fmt::arg("program", places.back().path), fmt::arg("steps", steps),
                       fmt::arg("offers", offers));
}

std::string fish_quoted(std::string_view text) {
    std::string quoted = "'";
    for (const char c : text) {
        if (c == '\'' || c == '\\') quoted += '\\';
        quoted += c == '\n' ? ' ' : c;
    }
    return quoted + "'";
}

std::string fish_offer(const std::string& offer) {
    if (offer == kFiles) return "-F";
    return "-f -a " + fish_quoted(offer == kDirectories ? "(__fish_complete_directories)" : offer);
}

std::string fish_option(const ArgumentOutline& option) {
    std::string words;
    for (const std::string& name : option.names)
        words += name.starts_with("--") ? "-l " + name.substr(2) + " " : "-s " + name.substr(1) + " ";
    if (!option.value.empty()) words += "-r " + fish_offer(offer_for(option)) + " ";
    return words + "-d " + fish_quoted(option.help);
}

std::string fish_script(const std::vector<Place>& places) {
    const std::string& program = places.back().path;
    std::vector<std::string> paths;
    std::string lines;
    const auto add = [&](const std::string& pattern, const std::string& words) {
        lines += fmt::format("complete -c {0} -n '__{0}_at \"{1}\"' {2}\n", program, pattern, words);
    };
    for (const auto& [path, command, flags] : places) {
        paths.push_back(fish_quoted(path));
        for (const CommandOutline& below : command->commands)
            add(path, fmt::format("-a {} -d {}", below.name, fish_quoted(below.summary)));
        if (const std::string offer = offer_for_words(*command); !offer.empty()) add(path, fish_offer(offer));
        for (const ArgumentOutline& option : command->options)
            add(command->commands.empty() ? path : path + "*", fish_option(option));
    }
    return fmt::format(kFish, fmt::arg("program", program), fmt::arg("paths", join(paths, " ")),
                       fmt::arg("lines", lines));
}

}  // namespace

std::optional<Shell> shell_named(std::string_view name) {
    if (name == "bash") return Shell::bash;
    if (name == "zsh") return Shell::zsh;
    if (name == "fish") return Shell::fish;
    return std::nullopt;
}

std::string completion_script(const CommandOutline& program, Shell shell) {
    std::vector<Place> places;
    add_places(program, program.name, "", places);
    if (shell == Shell::fish) return fish_script(places);
    return fmt::format(fmt::runtime(shell == Shell::zsh ? kZsh : kBash), fmt::arg("program", program.name),
                       fmt::arg("offer", offer_function(places)));
}

}  // namespace pgherd
