#include "cluster/spec/account_paths.h"

#include <algorithm>

#include "lib/json/difference.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

const JsonObject& parent_at(const JsonObject& config, const KeyPath& path) {
    const JsonObject* parent = &config;
    for (std::size_t level = 0; level + 1 < path.size(); ++level)
        parent = &object_or_empty(*parent, path[level]);
    return *parent;
}

}  // namespace

const std::array<KeyPath, 2>& account_lists() {
    static const std::array<KeyPath, 2> paths{KeyPath{"pgherd", "users"}, KeyPath{"pgherd", "databases"}};
    return paths;
}

KeyPath below(KeyPath path, std::string key) {
    path.push_back(std::move(key));
    return path;
}

KeyPath user_path(std::string name) {
    return below(account_lists().front(), std::move(name));
}

const JsonObject& object_at(const JsonObject& config, const KeyPath& path) {
    return object_or_empty(parent_at(config, path), path.back());
}

Json value_at(const JsonObject& config, const KeyPath& path) {
    const Json* value = parent_at(config, path).if_contains(path.back());
    const bool is_default = !value ||
                            (value->is_array() && value->get_array().empty() && path.back() != "from") ||
                            (*value == Json(false) && (path.back() == "absent" || path.back() == "required"));
    if (is_default) return nullptr;
    return sorted_keys(*value);
}

void put_at(JsonObject& config, const KeyPath& path, const Json& value) {
    if (value.is_null() && !parent_at(config, path).contains(path.back())) return;
    JsonObject* parent = &config;
    for (std::size_t level = 0; level + 1 < path.size(); ++level) {
        Json& next = (*parent)[path[level]];
        parent = next.is_object() ? &next.get_object() : &next.emplace_object();
    }
    if (value.is_null())
        parent->erase(path.back());
    else
        (*parent)[path.back()] = value;
}

bool is_wanted(const Json& entry) {
    return entry.is_object() && !flag_in(entry.get_object(), "absent");
}

bool is_entry(const KeyPath& path) {
    return std::ranges::count(account_lists(), KeyPath(path.begin(), path.end() - 1)) > 0;
}

}  // namespace pgherd
