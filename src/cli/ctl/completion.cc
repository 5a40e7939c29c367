#include "cli/ctl/completion.h"

#include <vector>

#include <fmt/format.h>

#include "lib/base/text.h"

namespace pgherd::ctl {
namespace {

std::vector<std::string> flags(const ArgumentParser& parser) {
    std::vector<std::string> names;
    for (const auto& option : parser.options())
        names.insert(names.end(), option.names.begin(), option.names.end());
    return names;
}

std::vector<std::string> verb_names(const ArgumentParser& parser) {
    std::vector<std::string> names;
    for (const auto& verb : parser.subcommands()) names.push_back(verb->name());
    return names;
}

std::string bash_script(const ArgumentParser& parser) {
    std::string cases;
    for (const auto& verb : parser.subcommands()) {
        std::string extra = verb->name() == "completion" ? " bash zsh fish"
                            : verb->name() == "flush"    ? " restart switchover"
                                                         : "";
        cases += fmt::format("        {}) words=\"{}{}\" ;;\n", verb->name(), join(flags(*verb), " "), extra);
    }
    return fmt::format(R"(# source <(pgherd ctl completion bash)
_pgherd() {{
    local word=${{COMP_WORDS[COMP_CWORD]}} verb= words= i
    if [[ $COMP_CWORD -eq 1 ]]; then
        COMPREPLY=($(compgen -W "up down ctl agent supervisor container writes exporter version help" -- "$word"))
        return
    fi
    [[ ${{COMP_WORDS[1]}} == ctl ]] || return
    for ((i = 2; i < COMP_CWORD; i++)); do
        case " {0} " in *" ${{COMP_WORDS[i]}} "*) verb=${{COMP_WORDS[i]}}; break ;; esac
    done
    case ${{COMP_WORDS[COMP_CWORD-1]}} in
        --dir) COMPREPLY=($(compgen -d -- "$word")); return ;;
        --config|--config-file|--file|--apply|--replace) COMPREPLY=($(compgen -f -- "$word")); return ;;
        --format) COMPREPLY=($(compgen -W "pretty tsv json yaml" -- "$word")); return ;;
        --role|-r) COMPREPLY=($(compgen -W "leader primary standby-leader replica any" -- "$word")); return ;;
    esac
    case $verb in
{1}        *) words="{0}" ;;
    esac
    COMPREPLY=($(compgen -W "$words {2}" -- "$word"))
}}
complete -F _pgherd pgherd
)",
                       join(verb_names(parser), " "), cases, join(flags(parser), " ") + " --help");
}

// zsh runs bash's completions.
std::string zsh_script(const ArgumentParser& parser) {
    return "# source <(pgherd ctl completion zsh)\nautoload -U +X bashcompinit && bashcompinit\n" +
           bash_script(parser);
}

std::string fish_quoted(std::string_view text) {
    std::string quoted;
    for (char c : text) quoted += c == '\'' || c == '\\' ? std::string{'\\', c} : std::string(1, c);
    return "'" + quoted + "'";
}

std::string fish_option(const ArgumentParser::Argument& option, const std::string& condition) {
    std::string line = fmt::format("complete -c pgherd -n {}", fish_quoted(condition));
    for (const std::string& name : option.names)
        line += name.starts_with("--") ? " -l " + name.substr(2) : " -s " + name.substr(1);
    if (!option.value.empty()) line += " -r";
    return line + " -d " + fish_quoted(option.help) + "\n";
}

std::string fish_script(const ArgumentParser& parser) {
    std::string names = join(verb_names(parser), " ");
    std::string script = "# pgherd ctl completion fish | source\n";
    for (const auto& verb : parser.subcommands()) {
        script += fmt::format(
            "complete -c pgherd -f -n '__fish_seen_subcommand_from ctl; and not __fish_seen_subcommand_from "
            "{}' -a {} -d {}\n",
            names, verb->name(), fish_quoted(verb->about()));
        for (const auto& option : verb->options())
            script += fish_option(option, "__fish_seen_subcommand_from " + verb->name());
    }
    for (const auto& option : parser.options())
        script += fish_option(option, "__fish_seen_subcommand_from ctl");
    return script;
}

}  // namespace

std::string completion_script(const ArgumentParser& parser, const std::string& shell) {
    if (shell == "fish") return fish_script(parser);
    return shell == "zsh" ? zsh_script(parser) : bash_script(parser);
}

}  // namespace pgherd::ctl
