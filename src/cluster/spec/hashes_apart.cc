#include "cluster/spec/hashes_apart.h"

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

}  // namespace

JsonObject take_hashes(JsonObject& config) {
    Json* care = config.if_contains("pgherd");
    JsonObject taken = care && care->is_object() ? take_passwords_below(care->get_object()) : JsonObject{};
    return taken.empty() ? taken : JsonObject{{"pgherd", std::move(taken)}};
}

}  // namespace pgherd
