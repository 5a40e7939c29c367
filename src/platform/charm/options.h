// The charm's options: which there are, and which parameters of PostgreSQL they set.
//
// The names, types, defaults and ranges are those of `postgresql-k8s`, so that bundles and scripts go on
// working. One of its tracks writes the names with "_", the other with "-"; both are taken here, and the one
// with "-" counts if both are set. config.yaml is made from this table.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "lib/json/json.h"

namespace pgherd::charm {

// The text of config.yaml.
std::string config_yaml();

// The options as somebody has set them, and their defaults.
class Options {
  public:
    // `config`: what `config-get` answers.
    explicit Options(const JsonObject& config) : config_(config) {}

    std::string text(std::string_view name) const;  // empty = not set
    bool flag(std::string_view name) const { return text(name) == "true"; }
    bool is_usual(std::string_view name) const;  // it has its default
    int postgres() const;                        // the major version that is asked for; 0 = none

    // What PostgreSQL gets. A parameter whose value is PostgreSQL's own default is left out. Errors name the
    // option and what would be right.
    Result<std::map<std::string, std::string>> parameters() const;
    // The extensions that are switched on by `plugin_…_enable`.
    std::vector<std::string> extensions() const;

  private:
    const JsonObject& config_;
};

}  // namespace pgherd::charm
