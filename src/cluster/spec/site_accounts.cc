#include "cluster/spec/site_accounts.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/spec/account_paths.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/relation_exemption.h"
#include "cluster/spec/relation_users.h"
#include "lib/base/hash.h"
#include "lib/json/codec.h"
#include "lib/json/difference.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

constexpr std::size_t kFieldDepth = 4;  // pgherd.users.NAME.FIELD
constexpr std::array kUserPrivileges{"reads", "writes", "roles", "rights"};

struct AccountOverride {
    KeyPath path;
    Json value;            // null: the primary site has none
    std::string replaces;  // the digest of this site's own value
    bool edited = false;   // this site's own value was changed after the primary site was last heard
};

struct InheritedAccounts {
    std::vector<AccountOverride> overrides;
    std::string digest;        // of the accounts that were received last
    Lsn since;                 // the primary had them from this position on
    bool unconfirmed = false;  // the database may have later accounts than those
    JsonObject relations;      // the other site's `relation_users` and `own_relation_users`
};

void fields(Codec& codec, AccountOverride& entry) {
    codec.always("path", entry.path);
    codec.always("value", entry.value);
    codec.always("replaces", entry.replaces);
    codec.field("edited", entry.edited);
}

void fields(Codec& codec, InheritedAccounts& inherited) {
    codec.field("overrides", inherited.overrides);
    codec.field("digest", inherited.digest);
    codec.field("since", inherited.since.value);
    codec.field("unconfirmed", inherited.unconfirmed);
    codec.field("relations", inherited.relations);
}

InheritedAccounts inherited_in(const JsonObject& config) {
    InheritedAccounts inherited;
    read_into(object_or_empty(config, kSiteAccountsKey), inherited);
    std::erase_if(inherited.overrides, [](const AccountOverride& entry) { return entry.path.size() < 2; });
    return inherited;
}

// The other site's `own_relation_users`, which it sends only while it is the primary site.
UserNames other_sites_own_users(const JsonObject& config) {
    return user_names(inherited_in(config).relations, kOwnRelationUsers);
}

// The last one also has the lines that a site's own members need, so each site keeps its own.
const std::array<KeyPath, 3>& access_rules() {
    static const std::array<KeyPath, 3> paths{
        KeyPath{"pgherd", "pg_hba"}, KeyPath{"pgherd", "tls", "required"}, KeyPath{"postgresql", "pg_hba"}};
    return paths;
}

bool has_any(const JsonObject& entry, std::span<const char* const> keys) {
    return std::ranges::any_of(keys, [&](const char* key) { return entry.contains(key); });
}

std::string digest_of(const Json& value) {
    return fmt::format("{:016x}", hash_of(to_text(value)));
}

// What must change to end an override. An edit of a field does not revive a withdrawn user.
std::string own_digest(const JsonObject& config, const KeyPath& path) {
    const Json own = value_at(config, path);
    return digest_of(is_entry(path) && own.is_object() ? Json(is_wanted(own)) : own);
}

bool has_ended(const AccountOverride& entry, const JsonObject& config) {
    const KeyPath parent(entry.path.begin(), entry.path.end() - 1);
    if (entry.path.size() == kFieldDepth && !is_wanted(value_at(config, parent))) return true;
    return own_digest(config, entry.path) != entry.replaces;
}

// The other site's list decides for a user whose entry or `adopt` is overridden, and this site's list for the
// rest. A user also remains a relation's if an administrator repeats its `adopt: false` here.
UserNames relation_users_in_force(const JsonObject& config, const InheritedAccounts& inherited) {
    const auto is_inherited = [&](const std::string& name) {
        return std::ranges::any_of(inherited.overrides, [&](const AccountOverride& entry) {
            return entry.path == user_path(name) || entry.path == below(user_path(name), "adopt");
        });
    };
    UserNames names = user_names(config, kRelationUsers);
    std::erase_if(names, is_inherited);
    for (const std::string& name : user_names(inherited.relations, kRelationUsers))
        if (is_inherited(name) ||
            (is_edited_relation_user(config, name) && refuses_adoption(value_at(config, user_path(name)))))
            names.insert(name);
    return names;
}

// A database and its owner can come from different sites, and an absent owner is invalid.
void clear_absent_owners(JsonObject& config) {
    const JsonObject databases = object_at(config, account_lists().back());
    for (const auto& [name, database] : databases) {
        const std::string owner = text_in(object_or_empty(databases, name), "owner");
        if (flag_in(object_at(config, user_path(owner)), "absent"))
            put_at(config, below(below(account_lists().back(), name), "owner"), nullptr);
    }
}

JsonObject accounts_of(const JsonObject& config) {
    JsonObject accounts;
    for (const KeyPath& path : account_lists())
        if (!object_at(config, path).empty()) put_at(accounts, path, value_at(config, path));
    for (const KeyPath& path : access_rules()) put_at(accounts, path, value_at(config, path));
    for (const std::string_view key : {kRelationUsers, kOwnRelationUsers, kEditedRelationUsers})
        put_user_names(accounts, key, user_names(config, key));
    return accounts;
}

void copy_relation_lists(const JsonObject& from, JsonObject& to) {
    for (const std::string_view key : {kRelationUsers, kOwnRelationUsers})
        put_user_names(to, key, user_names(from, key));
}

std::set<std::string> keys_of_both(const JsonObject& one, const JsonObject& other, const KeyPath& path) {
    std::set<std::string> keys;
    for (const JsonObject* config : {&one, &other})
        for (const auto& [key, value] : object_at(*config, path)) keys.emplace(key);
    return keys;
}

std::optional<Json> override_of_user(const JsonObject& config, const std::string& name) {
    const auto overrides = inherited_in(config).overrides;
    const auto found = std::ranges::find(overrides, user_path(name), &AccountOverride::path);
    return found == overrides.end() ? std::nullopt : std::optional(found->value);
}

bool is_only_shown(const AccountOverride& entry) {
    return entry.path == access_rules().back();
}

std::vector<AccountOverride> overrides_for(const JsonObject& config, const JsonObject& accounts) {
    std::vector<AccountOverride> overrides;
    const auto compare = [&](const KeyPath& path, const Json& theirs) {
        if (theirs != value_at(config, path)) overrides.push_back({path, theirs, own_digest(config, path)});
    };
    for (const KeyPath& list : account_lists())
        for (const std::string& name : keys_of_both(config, accounts, list)) {
            const KeyPath path = below(list, name);
            const Json own = value_at(config, path), theirs = value_at(accounts, path);
            if (is_exempt(config, path, own)) {
                for (const KeyPath& part : following_paths(config, accounts, path))
                    overrides.push_back({part, value_at(accounts, part), own_digest(config, part)});
            } else if (is_wanted(own) && is_wanted(theirs)) {
                for (const std::string& field : keys_of_both(config, accounts, path))
                    compare(below(path, field), value_at(accounts, below(path, field)));
            } else if (own != theirs) {
                // An order to drop a database must not linger where no spec has it.
                compare(path, is_wanted(theirs) || list == account_lists().front() ? theirs : Json());
            }
        }
    for (const KeyPath& path : access_rules()) compare(path, value_at(accounts, path));
    return overrides;
}

// No spec has these keys, so they need no override.
void inherit_top_level_keys(JsonObject& config, const JsonObject& accounts) {
    for (const std::string_view key : {kFormerUsers, kEditedRelationUsers}) {
        const KeyPath path{std::string(key)};
        put_at(config, path, value_at(accounts, path));
    }
    // A user whose relation was removed here will be dropped at the promotion, but its `from` must stay.
    for (const auto& [name, user] : object_at(accounts, account_lists().front())) {
        const Json from = value_at(accounts, below(user_path(name), "from"));
        if (!from.is_null() && is_released(config, name, value_at(config, user_path(name))))
            put_at(config, {std::string(kFormerUsers), name, "from"}, from);
    }
}

void inherit(JsonObject& config, const JsonObject& accounts, std::string digest, Lsn position) {
    inherit_top_level_keys(config, accounts);
    const InheritedAccounts before = inherited_in(config);
    InheritedAccounts next{.overrides = overrides_for(config, accounts),
                           .digest = std::move(digest),
                           .since = position,
                           .unconfirmed = true};
    copy_relation_lists(accounts, next.relations);
    // A restore sets the position back.
    if (next.digest == before.digest && (!position.valid() || before.since < position))
        next.since = before.since;
    config[kSiteAccountsKey] = to_object(next);
}

// On the replica site: the primary site's accounts, without those that are exempt here. An exempt user
// with a limit stays if that site has it too, because equal limits leave no override.
JsonObject inherited_accounts(JsonObject config, const InheritedAccounts& inherited) {
    const UserNames theirs = user_names(inherited.relations, kRelationUsers);
    std::set<KeyPath> overridden;
    for (const AccountOverride& entry : inherited.overrides)
        overridden.emplace(entry.path.begin(), entry.path.end() - 1);
    for (const KeyPath& list : account_lists())
        for (const std::string& name : keys_of_both(config, {}, list)) {
            const KeyPath path = below(list, name);
            const bool shares_a_limit =
                theirs.contains(name) && has_any(object_at(config, path), kUserLimits);
            if (is_exempt(config, path, value_at(config, path)) && !shares_a_limit &&
                !overridden.contains(path))
                put_at(config, path, nullptr);
        }
    for (const AccountOverride& entry : inherited.overrides) put_at(config, entry.path, entry.value);
    JsonObject accounts = accounts_of(config);
    copy_relation_lists(inherited.relations, accounts);
    return accounts;
}

// On the replica site: the overrides that keep the inherited accounts in force beside an edited spec.
std::vector<AccountOverride> overrides_against_edit(const JsonObject& before, const JsonObject& wanted,
                                                    const InheritedAccounts& inherited) {
    std::vector<AccountOverride> overrides = overrides_for(wanted, inherited_accounts(before, inherited));
    for (AccountOverride& entry : overrides) {
        const auto earlier = std::ranges::find(inherited.overrides, entry.path, &AccountOverride::path);
        entry.edited =
            earlier == inherited.overrides.end() || earlier->edited || earlier->replaces != entry.replaces;
    }
    return overrides;
}

// The fields that an inherited user keeps when this site begins to list it, unless the new entry has them.
std::vector<const char*> kept_fields(const JsonObject& wanted, const std::string& name) {
    std::vector<const char*> kept{"password", "adopt"};
    kept.insert(kept.end(), kUserLimits.begin(), kUserLimits.end());
    if (is_other_sites_relation_user(wanted, name) &&
        !has_any(object_at(wanted, user_path(name)), kUserPrivileges))
        kept.insert(kept.end(), kUserPrivileges.begin(), kUserPrivileges.end());
    return kept;
}

// On the primary site: what an edit leaves of the override of a whole user.
std::vector<AccountOverride> user_beside_edit(const JsonObject& before, const JsonObject& wanted,
                                              AccountOverride entry) {
    const std::string& name = entry.path.back();
    const bool is_listed = is_wanted(value_at(wanted, entry.path));
    const bool gets_listed = is_listed && !is_wanted(value_at(before, entry.path));
    const bool gets_related =
        is_other_sites_relation_user(before, name) && !is_other_sites_relation_user(wanted, name);
    if (gets_listed || gets_related) {
        if (!is_wanted(entry.value)) return {};
        std::vector<AccountOverride> kept;
        for (const char* field : kept_fields(wanted, name)) {
            const KeyPath path = below(entry.path, field);
            const Json* value = entry.value.get_object().if_contains(field);
            if (value && value_at(wanted, path).is_null())
                kept.push_back({path, *value, own_digest(wanted, path)});
        }
        return kept;
    }
    // An administrator's user outlasts a relation that had the same name.
    if (!is_listed && is_relation_user(before, name) && is_inherited_from_administrator(before, name))
        entry.replaces = own_digest(wanted, entry.path);
    // A new limit applies although the entry that has it is overridden.
    for (const char* limit : kUserLimits) {
        const Json value = value_at(wanted, below(entry.path, limit));
        if (is_wanted(entry.value) && !value.is_null() && value != value_at(before, below(entry.path, limit)))
            entry.value.get_object()[limit] = value;
    }
    return {entry};
}

// On the primary site: the overrides that remain after an edit.
std::vector<AccountOverride> overrides_beside_edit(const JsonObject& before, const JsonObject& wanted,
                                                   const InheritedAccounts& inherited) {
    std::vector<AccountOverride> overrides;
    for (const AccountOverride& entry : inherited.overrides) {
        const KeyPath parent(entry.path.begin(), entry.path.end() - 1);
        const std::string& key = entry.path.back();
        // A new `writes: []` must end the override, but has_ended() cannot tell it from a missing key.
        const bool is_new_field = is_entry(parent) && object_at(wanted, parent).contains(key) &&
                                  !object_at(before, parent).contains(key);
        if (entry.path == user_path(key))
            std::ranges::move(user_beside_edit(before, wanted, entry), std::back_inserter(overrides));
        else if (!is_new_field || std::ranges::count(kUserPrivileges, key) == 0)
            overrides.push_back(entry);
    }
    return overrides;
}

// On the primary site: records the users of the other site's relations whose entries this write changes. The
// charm puts each user that it adds into `relation_users`, so any other entry is an administrator's.
void record_edited_relation_users(const JsonObject& before, JsonObject& wanted) {
    const JsonObject in_force = with_site_accounts(before);
    const UserNames related = user_names(wanted, kRelationUsers);
    UserNames edited = user_names(before, kEditedRelationUsers);
    for (const auto& [name, entry] : object_at(wanted, account_lists().front())) {
        const Json earlier = value_at(before, user_path(name));
        const bool is_own = (is_wanted(entry) && related.contains(name)) ||
                            (is_wanted(earlier) && is_relation_user(before, name));
        if (!is_own && entry != earlier && is_relation_user(in_force, name)) edited.emplace(name);
    }
    put_user_names(wanted, kEditedRelationUsers, edited);
}

}  // namespace

bool is_or_was_a_site(const JsonObject& config) {
    return config.contains(kSiteStateKey) || config.contains(kSiteAccountsKey);
}

bool is_replica_site(const JsonObject& config) {
    return config.contains(kSiteStateKey) && config.contains("standby_cluster");
}

JsonObject with_site_accounts(JsonObject config) {
    InheritedAccounts inherited = inherited_in(config);
    const bool is_replica = is_replica_site(config);
    std::erase_if(inherited.overrides, [&](const AccountOverride& entry) {
        return is_only_shown(entry) || (!is_replica && has_ended(entry, config));
    });
    for (const AccountOverride& entry : inherited.overrides) put_at(config, entry.path, entry.value);
    if (!inherited.overrides.empty()) clear_absent_owners(config);
    put_user_names(config, kRelationUsers, relation_users_in_force(config, inherited));
    config.erase(kSiteAccountsKey);
    return config;
}

JsonObject accounts_in_force(const JsonObject& config) {
    JsonObject accounts = accounts_of(with_site_accounts(config));
    if (const Json* former = config.if_contains(kFormerUsers)) accounts[kFormerUsers] = *former;
    return accounts;
}

std::string accounts_digest(const JsonObject& accounts) {
    return digest_of(sorted_keys(accounts));
}

void inherit_accounts(JsonObject& config, const JsonObject& accounts, Lsn position) {
    inherit(config, accounts, accounts_digest(accounts), position);
}

void keep_inherited_accounts(const JsonObject& before, JsonObject& wanted) {
    if (is_or_was_a_site(before) && !is_replica_site(before)) record_edited_relation_users(before, wanted);
    InheritedAccounts inherited = inherited_in(wanted);
    if (inherited.digest.empty() || accounts_of(before) == accounts_of(wanted)) return;
    inherited.overrides = is_replica_site(before) ? overrides_against_edit(before, wanted, inherited)
                                                  : overrides_beside_edit(before, wanted, inherited);
    wanted[kSiteAccountsKey] = to_object(inherited);
}

void hand_over_accounts(JsonObject& config) {
    const JsonObject applied = accounts_in_force(config);
    // The other site takes over these accounts, but this site's relations stay here.
    JsonObject theirs = applied;
    put_user_names(theirs, kOwnRelationUsers, other_sites_own_users(config));
    inherit(config, theirs, accounts_digest(applied), Lsn{});
}

std::string inherited_digest(const JsonObject& config) {
    return inherited_in(config).digest;
}

void drop_ended_overrides(JsonObject& config, bool confirmed) {
    if (!config.contains(kSiteAccountsKey)) return;
    InheritedAccounts inherited = inherited_in(config);
    std::erase_if(inherited.overrides, [&](const AccountOverride& entry) {
        return is_only_shown(entry) || has_ended(entry, config);
    });
    if (confirmed) inherited.unconfirmed = false;
    config[kSiteAccountsKey] = to_object(inherited);
}

bool is_inherited_user(const JsonObject& config, const std::string& name) {
    return is_wanted(override_of_user(config, name).value_or(Json()));
}

bool is_inherited_from_administrator(const JsonObject& config, const std::string& name) {
    return is_inherited_user(config, name) && is_administrators_user(with_site_accounts(config), name);
}

bool is_withheld_user(const JsonObject& config, const std::string& name) {
    const auto value = override_of_user(config, name);
    return value && !is_wanted(*value);
}

std::vector<std::string> account_differences(const JsonObject& config) {
    const JsonObject in_force = with_site_accounts(config);
    const UserNames primary_sites_own = is_replica_site(config) ? other_sites_own_users(config) : UserNames();
    std::vector<std::string> keys;
    for (const auto& [path, value, replaces, edited] : inherited_in(config).overrides) {
        const bool is_password = path.size() == kFieldDepth && path.back() == "password" &&
                                 !user_names(config, kRelationUsers).contains(path[2]);
        const Json own = value_at(config, path);
        const std::string& name = path.back();
        if (name == "owner" && value_at(in_force, path) == own) continue;
        // The charm never removes an entry that it has released.
        if (!is_wanted(own) && !is_wanted(value) &&
            (is_released(config, name, own) || is_released(in_force, name, value)))
            continue;
        // This site's relation was removed, but a relation of the primary site still uses the role.
        if (is_released(config, name, own) && primary_sites_own.contains(name) &&
            !has_any(own.get_object(), kUserLimits))
            continue;
        const bool is_addition = is_entry(path) && own.is_null() && is_wanted(value);
        if (edited || (!is_password && !is_addition))
            keys.push_back(
                fmt::format("{}", fmt::join(path.begin() + (path[0] == "pgherd" ? 1 : 0), path.end(), ".")));
    }
    return keys;
}

std::vector<std::string> shared_relation_users(const JsonObject& config) {
    std::vector<std::string> names;
    if (!is_replica_site(config)) return names;
    const UserNames theirs = other_sites_own_users(config);
    const JsonObject in_force = with_site_accounts(config);
    const auto can_log_in = [&](const KeyPath& user) {
        return is_wanted(value_at(in_force, user)) && value_at(in_force, below(user, "login")) != Json(false);
    };
    for (const std::string& name : user_names(config, kOwnRelationUsers))
        if (name.starts_with(kRelationUserPrefix) && theirs.contains(name) && can_log_in(user_path(name)))
            names.push_back(name);
    return names;
}

bool accounts_are_unconfirmed(const JsonObject& config) {
    return flag_in(object_or_empty(config, kSiteAccountsKey), "unconfirmed");
}

bool missed_account_changes(const JsonObject& config, const std::string& applied, Lsn applied_at) {
    const InheritedAccounts inherited = inherited_in(config);
    return inherited.unconfirmed && !applied.empty() && applied_at >= inherited.since &&
           applied != inherited.digest && applied != accounts_digest(accounts_in_force(config));
}

}  // namespace pgherd
