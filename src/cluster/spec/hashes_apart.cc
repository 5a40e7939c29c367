#include "cluster/spec/hashes_apart.h"

#include <algorithm>

#include "cluster/spec/cluster_document.h"

namespace pgherd {
namespace {

JsonObject take_passwords_below(JsonObject& section) {
    JsonObject taken;
    for (auto& [key, value] : section)
        if (value.is_object())
            if (JsonObject inner = take_passwords_below(value.get_object()); !inner.empty())
                taken[key] = std::move(inner);
    // A user or a database may be called "password", too.
    if (const Json* password = section.if_contains("password"); password && password->is_string()) {
        taken["password"] = *password;
        section.erase("password");
    }
    return taken;
}

void unhide(const Json& before, Json& wanted) {
    if (before.is_object() && wanted.is_object())
        keep_hidden_hashes(before.get_object(), wanted.get_object());
    if (before.is_array() && wanted.is_array())
        for (std::size_t at = 0; at < std::min(before.get_array().size(), wanted.get_array().size()); ++at)
            unhide(before.get_array()[at], wanted.get_array()[at]);
    if (before.is_string() && without_hashes(to_text(before)) == to_text(wanted)) wanted = before;
}

}  // namespace

JsonObject take_hashes(JsonObject& config) {
    Json* care = config.if_contains("pgherd");
    JsonObject taken = care && care->is_object() ? take_passwords_below(care->get_object()) : JsonObject{};
    return taken.empty() ? taken : JsonObject{{"pgherd", std::move(taken)}};
}

void keep_hidden_hashes(const JsonObject& before, JsonObject& wanted) {
    for (auto& [key, value] : wanted)
        if (const Json* former = before.if_contains(key)) unhide(*former, value);
}

std::string key_with_lost_hash(const JsonObject& before, const JsonObject& wanted) {
    for (const auto& [key, value] : wanted) {
        const Json* former = before.if_contains(key);
        if (!former) continue;
        if (former->is_object() && value.is_object()) {
            const std::string inner = key_with_lost_hash(former->get_object(), value.get_object());
            if (!inner.empty()) return std::string(key) + "." + inner;
        } else if (const std::string text = to_text(*former); without_hashes(text) != text &&
                                                              !text.contains("(hidden)") &&
                                                              to_text(value).contains("(hidden)")) {
            return key;
        }
    }
    return {};
}

}  // namespace pgherd
