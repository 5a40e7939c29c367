#include "cluster/spec/relation_users.h"

#include "lib/json/fields.h"

namespace pgherd {

UserNames user_names(const JsonObject& config, std::string_view key) {
    UserNames names;
    for (const Json& name : list_in(config, key))
        if (name.is_string()) names.emplace(name.get_string());
    return names;
}

void put_user_names(JsonObject& config, std::string_view key, const UserNames& names) {
    if (names.empty())
        config.erase(key);
    else
        config[key] = boost::json::array(names.begin(), names.end());
}

bool is_relation_user(const JsonObject& config, std::string_view name) {
    return name.starts_with(kRelationUserPrefix) || user_names(config, kRelationUsers).contains(name);
}

bool is_edited_relation_user(const JsonObject& config, std::string_view name) {
    return user_names(config, kEditedRelationUsers).contains(name);
}

bool is_other_sites_relation_user(const JsonObject& config, std::string_view name) {
    return is_edited_relation_user(config, name) && !user_names(config, kRelationUsers).contains(name);
}

}  // namespace pgherd
