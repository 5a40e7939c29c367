// YAML to JSON, with the place of every key.
//
// Plain scalars mean what they mean to PyYAML (YAML 1.1: yes/no/on/off are booleans), as the same files are
// read by Patroni; what JSON cannot say (dates, .inf, numbers with a leading 0 or too many digits) stays a
// text. Aliases are expanded within the limits of yaml_tree.h, and merge keys ("<<") are followed.
#pragma once

#include <string_view>

#include "lib/base/result.h"
#include "lib/json/section.h"

namespace pgherd {

struct YamlDocument {
    Json json;
    Places places;
    // What was read as PyYAML reads it, but is hardly meant so, such as a repeated key (yaml_flaws.h). Each
    // names file and line. New input is refused for them; a file that is in use already gets warnings.
    std::vector<std::string> flaws = {};
    // By path, the spelling of booleans and numbers that JSON does not keep: "no", "1.10".
    std::map<std::string, std::string> spellings = {};
};

// One document, beside which there may be empty ones; an error names line and column. `source` is how
// messages call the text.
Result<YamlDocument> read_yaml(std::string_view yaml, const std::string& source);
Result<Json> parse_yaml(std::string_view yaml, const std::string& source);
// For new input: the flaws are an error, with a line for each.
Result<YamlDocument> read_flawless_yaml(std::string_view yaml, const std::string& source);
std::string to_yaml(const Json& json);
Json plain_scalar(std::string_view text);

}  // namespace pgherd
