#include "cluster/spec/former_users.h"

#include "cluster/spec/hashes_apart.h"
#include "cluster/spec/relation_users.h"
#include "cluster/spec/site_accounts.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

const JsonObject& listed_users(const JsonObject& in_force) {
    return object_or_empty(object_or_empty(in_force, "pgherd"), "users");
}

const Json* restriction_of(const JsonObject& users, std::string_view name) {
    const Json* from = object_or_empty(users, name).if_contains("from");
    return from && !from->is_null() ? from : nullptr;
}

// Only an administrator lifts a restriction. A role that is to be dropped can log in until that has
// succeeded.
bool decides_its_restriction(const JsonObject& in_force, std::string_view name) {
    const JsonObject& users = listed_users(in_force);
    if (restriction_of(users, name)) return true;
    if (!users.contains(name) || is_relation_user(in_force, name)) return false;
    const Json* absent = object_or_empty(users, name).if_contains("absent");
    return !absent || scalar_bool(*absent) != true;
}

}  // namespace

std::vector<std::string> keep_restrictions(const JsonObject& before, JsonObject& wanted) {
    keep_hidden_hashes(before, wanted);
    keep_inherited_accounts(before, wanted);
    const JsonObject in_force = with_site_accounts(wanted);
    const JsonObject& named = object_or_empty(wanted, kFormerUsers);
    JsonObject former;
    for (const auto& [name, user] : named)
        if (restriction_of(named, name) && !decides_its_restriction(in_force, name)) former[name] = user;
    std::vector<std::string> kept;
    const JsonObject known = present_and_former_users(before);
    for (const auto& [name, user] : known) {
        const Json* from = restriction_of(known, name);
        const Json* word = named.if_contains(name);
        const bool lifted = word && scalar_bool(*word) == false;
        if (!from || lifted || former.contains(name) || decides_its_restriction(in_force, name)) continue;
        former[name] = JsonObject{{"from", *from}};
        kept.emplace_back(name);
    }
    if (former.empty())
        wanted.erase(kFormerUsers);
    else
        wanted[kFormerUsers] = std::move(former);
    return kept;
}

JsonObject present_and_former_users(const JsonObject& config) {
    const JsonObject in_force = with_site_accounts(config);
    JsonObject users = listed_users(in_force);
    const JsonObject& former = object_or_empty(config, kFormerUsers);
    for (const auto& [name, user] : former)
        if (const Json* from = restriction_of(former, name); from && !decides_its_restriction(in_force, name))
            users[name] = JsonObject{{"from", *from}};
    return users;
}

void refuse_empty_from(const Section& users) {
    for (const auto& [name, user] : users.object()) {
        const Json* from = object_or_empty(users.object(), name).if_contains("from");
        if (from && (from->is_null() || (from->is_array() && from->get_array().empty())))
            users.section(name).mistake(
                "from", "expected at least one network, address or host name; omit the key to allow all");
    }
}

}  // namespace pgherd
