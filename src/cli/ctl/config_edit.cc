#include "cli/ctl/config_edit.h"

#include <span>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "lib/json/yaml_tree.h"

namespace pgherd::ctl {
namespace {

void set(JsonObject& object, std::span<const std::string> path, const Json& value, bool parameters_are_next) {
    const std::string& key = path.front();
    if (path.size() == 1) {
        if (value.is_null())
            object.erase(key);
        else
            object[key] = value;
        return;
    }
    Json& inner = object[key];
    if (!inner.is_object()) inner = JsonObject{};
    std::vector<std::string> rest(path.begin() + 1, path.end());
    if (parameters_are_next && key == "parameters") rest = {join(rest, ".")};
    set(inner.get_object(), rest, value, key == "postgresql");
    if (inner.get_object().empty()) object.erase(key);
}

}  // namespace

Status apply_assignment(JsonObject& document, const std::string& assignment) {
    auto equals = assignment.find('=');
    std::string path(trim(std::string_view(assignment).substr(0, equals)));
    if (equals == std::string::npos || path.empty() || path.front() == '.' || path.back() == '.')
        return fail(
            ErrorCode::invalid,
            fmt::format("invalid setting \"{}\": expected key=value, for example ttl=10", assignment));
    const std::vector<std::string> keys = split(path, '.');
    if (keys.size() > kMaxYamlDepth)
        return invalid(fmt::format("a key can have at most {} parts", kMaxYamlDepth));
    PGHERD_TRY(const auto value,
               read_flawless_yaml(std::string_view(assignment).substr(equals + 1), assignment));
    set(document, keys, value.json, false);
    return {};
}

}  // namespace pgherd::ctl
