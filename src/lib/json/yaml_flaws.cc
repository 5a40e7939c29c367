#include "lib/json/yaml_flaws.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "lib/base/characters.h"
#include "lib/base/utf8.h"

namespace pgherd {
namespace {

// The first line from number `first` on of which `find` says something.
std::optional<YamlError> find_in_lines(std::string_view yaml, int first, auto find) {
    for (int number = 1; !yaml.empty(); ++number) {
        const std::string_view line = yaml.substr(0, yaml.find('\n'));
        if (const auto what = number < first ? std::nullopt : find(line))
            return YamlError{.line = number, .what = *what};
        yaml.remove_prefix(std::min(line.size() + 1, yaml.size()));
    }
    return std::nullopt;
}

}  // namespace

std::optional<std::string> flaw_of_scalar(const YamlNode& scalar) {
    if (!is_utf8(scalar.text)) return "this line is not valid UTF-8; save the file in that encoding";
    if (scalar.tag.size() > 1 && scalar.tag.starts_with('!'))
        return "YAML treats a word that begins with \"!\" as a tag, and drops it; put the value in quotes";
    if (!scalar.is_plain()) return std::nullopt;
    if (const auto name = find_invisible_character(scalar.text))
        return fmt::format("this line contains {}; replace it, or quote the text if it is intended", *name);
    for (const std::string_view quote : {"\u201c", "\u201d", "\u201e", "\u2018", "\u2019"})
        if (scalar.text.starts_with(quote))
            return fmt::format("the typographic quote {} is not a quote character in YAML; use \" or '",
                               quote);
    return std::nullopt;
}

std::vector<YamlError> repeated_keys(const YamlNode& mapping) {
    std::vector<YamlError> flaws;
    std::map<std::string_view, int> lines;
    for (const auto& [key, value] : mapping.pairs) {
        if (!key->is_scalar() || key->is_merge_key()) continue;
        if (const auto [first, fresh] = lines.emplace(key->text, key->line); !fresh)
            flaws.push_back(
                {.line = key->line,
                 .what = fmt::format("duplicate key \"{}\": it overrides the value on line {}; merge the two",
                                     visible(key->text), first->second)});
    }
    return flaws;
}

std::optional<std::string> flaw_of_key_without_colon(const YamlNode& mapping) {
    const std::size_t count = mapping.pairs.size();
    if (count > 1 && mapping.pairs[count - 2].value->is_scalar())
        return fmt::format(
            "inside braces, the value of \"{}\" ends at the first comma; quote a value that contains commas",
            visible(mapping.pairs[count - 2].key->text));
    const YamlNode& key = *mapping.pairs.back().key;
    if (key.is_plain() && key.text.find_first_of(":=") != std::string::npos)
        return "a key has no value; write \"key: value\", with a space after the colon";
    return std::nullopt;
}

std::optional<YamlError> control_character_in(std::string_view yaml) {
    return find_in_lines(yaml, 1, [](std::string_view line) -> std::optional<std::string> {
        const auto name = find_control_character(line, "\t");
        return name ? std::optional(fmt::format("this line contains {}; remove it", *name)) : std::nullopt;
    });
}

std::optional<YamlError> tab_indented_line(std::string_view yaml) {
    return find_in_lines(yaml, 1, [](std::string_view line) -> std::optional<std::string> {
        const std::size_t text = line.find_first_not_of(" \t");
        if (text == std::string_view::npos || line[text] == '#' || line.find('\t') > text)
            return std::nullopt;
        return "indented with a tab; YAML requires spaces";
    });
}

std::optional<YamlError> invisible_character_near(std::string_view yaml, int error_line) {
    // The parser often notices only in the next line that a key has not ended.
    auto found = find_in_lines(yaml, error_line - 1, [](std::string_view line) {
        return find_invisible_character(line.substr(0, line.find('#')));
    });
    return found && found->line <= error_line ? found : std::nullopt;
}

}  // namespace pgherd
