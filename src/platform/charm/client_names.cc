#include "platform/charm/client_names.h"

#include <algorithm>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "platform/charm/system_users.h"

namespace pgherd::charm {
namespace {

// The peers' data has "user-of-database:5": "kim".
constexpr std::string_view kNote = "user-of-";
constexpr std::size_t kLongestName = 63;

std::string note_of(const Relation& relation) {
    return std::string(kNote) + relation.key();
}

bool is_user_name(std::string_view name) {
    return !name.empty() && name.size() <= kLongestName && std::ranges::all_of(name, is_plain);
}

bool is_reserved(std::string_view name) {
    constexpr std::string_view kBeginnings[]{"pg_", "pgherd_", "pgbouncer", "charmed_", "relation_"};
    constexpr std::string_view kNames[]{"postgres", "public", "none"};
    return std::ranges::count(kSystemUsers, name) > 0 || std::ranges::count(kNames, name) > 0 ||
           std::ranges::any_of(kBeginnings,
                               [&](std::string_view beginning) { return name.starts_with(beginning); });
}

bool is_noted(const Bag& bag, const std::string& name) {
    return std::ranges::any_of(
        bag, [&](const auto& entry) { return entry.first.starts_with(kNote) && entry.second == name; });
}

bool has_user(const Care& live, const std::string& name) {
    const auto user = live.users.find(name);
    return user != live.users.end() && !user->second.absent;
}

bool has_relation(const Facts& facts, const std::string& name) {
    return std::ranges::any_of(facts.relations,
                               [&](const Relation& relation) { return user_of(facts, relation) == name; });
}

// The name of a relation that is gone is free at once.
bool is_taken(const Facts& facts, const Care& live, const Changes& changes, const std::string& name) {
    return is_reserved(name) || has_relation(facts, name) ||
           (has_user(live, name) && !is_noted(facts.peers->own, name)) ||
           std::ranges::any_of(changes.bags,
                               [&](const BagChange& change) { return is_noted(change.values, name); });
}

bool knows_users(const Facts& facts) {
    return facts.cluster && !facts.cluster->configuration.empty();
}

}  // namespace

bool is_plain(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c) || c == '_' || c == '-';
}

std::string user_of(const Facts& facts, const Relation& relation) {
    const std::string chosen = value_in(facts.peers->own, note_of(relation));
    return chosen.empty() ? fmt::format("{}{}", kClientPrefix, relation.id) : chosen;
}

Result<std::optional<std::string>> settle_chosen_login(const Facts& facts, const Relation& relation,
                                                       const Care& live, Changes& changes) {
    const std::string address = value_in(relation.remote, "requested-entity-secret");
    if (address.empty() || relation.own.contains("secret-user")) return std::string();
    // Anything else could be the label of one of this application's own secrets.
    if (!address.starts_with("secret:")) return invalid("invalid requested entity secret");
    if (!knows_users(facts)) return std::nullopt;
    const auto content = facts.contents.find(address);
    if (content == facts.contents.end()) {
        changes.questions.insert({Question::About::foreign_secret, address});
        return std::nullopt;
    }
    if (content->second.empty()) return invalid("Missing grant to requested entity secret");
    const std::string name = value_in(content->second, "entity-name");
    std::string password = value_in(content->second, "password");
    if (!is_user_name(name) || (!password.empty() && !is_usable_password(password)))
        return invalid("invalid requested entity secret");
    if (facts.peers->own.contains(note_of(relation))) return password;
    if (is_taken(facts, live, changes, name)) return invalid("Requesting an existing username");
    tell(changes, *facts.peers, true, {{note_of(relation), name}});
    changes.again = true;
    return std::nullopt;
}

void release_chosen_names(const Facts& facts, const Care& live, ClientWishes& wishes, Changes& changes) {
    if (!knows_users(facts)) return;
    for (const auto& [key, name] : facts.peers->own) {
        if (!key.starts_with(kNote) || std::ranges::count(facts.relations, key, note_of) > 0) continue;
        if (has_user(live, name) && !has_relation(facts, name))
            wishes.users[name] = {.adopt = false, .absent = true};
        else
            tell(changes, *facts.peers, true, {{key, ""}});
    }
}

}  // namespace pgherd::charm
