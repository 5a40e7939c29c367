// What a YAML parser accepts, although the writer has hardly meant what it makes of it.
//
// A message never quotes a value, which may be a password.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/json/yaml_tree.h"

namespace pgherd {

// Bytes that are not UTF-8, a tag that nothing reads, and outside of quotes an invisible character or a
// typographic quote.
std::optional<std::string> flaw_of_scalar(const YamlNode& scalar);

// The keys that repeat an earlier one, whose value is then lost.
std::vector<YamlError> repeated_keys(const YamlNode& mapping);

// For a mapping whose last key has no colon. `{a, b}` is a good way to list names, but `{a: b, c}` has lost a
// part of a value, and `{a:b}` all of it.
std::optional<std::string> flaw_of_key_without_colon(const YamlNode& mapping);

// The first control character of a text whose lines end with LF.
std::optional<YamlError> control_character_in(std::string_view yaml);

// The first line that is indented with a tab. Between brackets that is allowed, so it only explains an error.
std::optional<YamlError> tab_indented_line(std::string_view yaml);

// An invisible character outside of comments, which may explain a syntax error in or near `error_line`.
std::optional<YamlError> invisible_character_near(std::string_view yaml, int error_line);

}  // namespace pgherd
