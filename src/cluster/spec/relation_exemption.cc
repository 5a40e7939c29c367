#include "cluster/spec/relation_exemption.h"

#include "cluster/spec/relation_users.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

// Whether the primary site's entry replaces that of an exempt user. It does so as a whole, so that no change
// of the relation reaches the role.
bool replaces_exempt_user(const JsonObject& config, const JsonObject& accounts, const std::string& name) {
    const Json own = value_at(config, user_path(name)), theirs = value_at(accounts, user_path(name));
    if (is_administrators_user(accounts, name)) return true;
    if (is_wanted(own))
        return theirs.is_object() && !is_wanted(theirs) && !is_released(accounts, name, theirs);
    // A removed relation drops only the user that the primary site has inherited from it.
    const bool is_from_a_relation =
        is_relation_user(accounts, name) || is_edited_relation_user(accounts, name);
    return own != theirs && (!is_from_a_relation || user_names(accounts, kOwnRelationUsers).contains(name));
}

}  // namespace

bool refuses_adoption(const Json& entry) {
    const Json* adopt = entry.is_object() ? entry.get_object().if_contains("adopt") : nullptr;
    return adopt && *adopt == Json(false);
}

bool is_released(const JsonObject& config, const std::string& name, const Json& entry) {
    if (!entry.is_object() || is_wanted(entry) || user_names(config, kOwnRelationUsers).contains(name))
        return false;
    return name.starts_with(kRelationUserPrefix) ? !is_other_sites_relation_user(config, name)
                                                 : refuses_adoption(entry);
}

bool is_administrators_user(const JsonObject& accounts, const std::string& name) {
    return is_wanted(value_at(accounts, user_path(name))) && !is_relation_user(accounts, name);
}

bool is_exempt(const JsonObject& config, const KeyPath& path, const Json& entry) {
    if (!entry.is_object()) return false;
    if (path[1] == "databases") return is_relation_user(config, text_in(entry.get_object(), "owner"));
    const std::string& name = path.back();
    return is_released(config, name, entry) ||
           (is_relation_user(config, name) && !is_edited_relation_user(config, name));
}

std::vector<KeyPath> following_paths(const JsonObject& config, const JsonObject& accounts,
                                     const KeyPath& path) {
    if (path[1] == "databases") return {};
    if (replaces_exempt_user(config, accounts, path.back())) return {path};
    if (!is_wanted(value_at(config, path))) return {};
    std::vector<KeyPath> paths;
    for (const char* limit : kUserLimits) {
        const Json theirs = value_at(accounts, below(path, limit));
        if (!theirs.is_null() && theirs != value_at(config, below(path, limit)))
            paths.push_back(below(path, limit));
    }
    return paths;
}

}  // namespace pgherd
