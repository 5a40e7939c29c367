#include "platform/charm/system_users.h"

#include <algorithm>

#include <fmt/format.h>

#include "cluster/spec/site_accounts.h"
#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "platform/charm/delivery.h"
#include "platform/charm/options.h"

namespace pgherd::charm {
namespace {

// Gives them with the keys of the members' secret. If one is wrong, none is taken.
Result<Bag> chosen_passwords(const Bag& content, Changes& changes) {
    if (content.empty())
        return invalid("cannot read the secret; grant access to it with `juju grant-secret`");
    Bag passwords;
    for (const auto& [user, password] : content) {
        if (!std::ranges::contains(kSystemUsers, std::string_view(user)))
            changes.notes.push_back(
                fmt::format("{}: skipping \"{}\", which is not a system user", kSystemUsersOption, user));
        else if (is_usable_password(password))
            passwords[user + "-password"] = password;
        else
            return invalid(
                fmt::format("the password of \"{}\" must consist of printable ASCII characters", user));
    }
    return passwords;
}

Bag with_passwords(Bag content, const Bag& passwords) {
    for (const auto& [key, password] : passwords) content[key] = password;
    return content;
}

// Gives whether the members' secret has these passwords after this hook.
bool copy_passwords(const Facts& facts, const Bag& passwords, Changes& changes) {
    const std::string label = members_secret(facts);
    if (const auto added = std::ranges::find(changes.secrets, label, &NewSecret::label);
        added != changes.secrets.end()) {
        added->content = with_passwords(added->content, passwords);
        return true;
    }
    const auto number = parse_int(value_in(facts.peers->own, "passwords"));
    // Only a primary can change a password. A replica site copies it anyway, while the primary site's
    // password overrules it. If it were copied after a promotion, it would replace that password.
    const bool may_change =
        facts.cluster && (facts.cluster->takes_writes() || is_replica_site(facts.cluster->configuration));
    // A second change of the secret in this hook would undo the first.
    if (!number || !may_change || !changes.changed_secrets.empty()) return false;
    const Bag* former = ask_content(facts, label, changes);
    if (!former) return false;
    Bag content = with_passwords(*former, passwords);
    if (content == *former) return true;
    const auto* secret = ask_secret(facts, label, changes);
    if (!secret || !*secret) return false;
    changes.changed_secrets.push_back({(*secret)->id, std::move(content)});
    // All units read the secret again when this number changes.
    tell(changes, *facts.peers, true, {{"passwords", std::to_string(*number + 1)}});
    changes.again = true;
    return true;
}

}  // namespace

bool is_usable_password(std::string_view password) {
    return !password.empty() && std::ranges::all_of(password, [](char c) { return c >= ' ' && c <= '~'; });
}

std::string settle_system_users(const Facts& facts, Changes& changes) {
    const std::string address = Options(facts.config).text(kSystemUsersOption);
    if (address.empty() || facts.units == 0) {
        tell(changes, *facts.peers, true, {{kSystemUsersOption, ""}});
        return {};
    }
    if (value_in(facts.peers->own, kSystemUsersOption) == address && !facts.secret_changed &&
        !facts.look_closely)
        return {};
    const Bag* content = ask_content(facts, address, changes, Question::About::foreign_secret);
    if (!content) return {};
    const auto passwords = chosen_passwords(*content, changes);
    const bool copied = passwords && copy_passwords(facts, *passwords, changes);
    tell(changes, *facts.peers, true, {{kSystemUsersOption, copied ? address : ""}});
    if (passwords) return {};
    changes.notes.push_back(fmt::format("{}: {}", kSystemUsersOption, passwords.error().message));
    return fmt::format("Password {} for system users failed.", facts.cluster ? "update" : "setting");
}

std::string login_salt(const Facts& facts, std::string_view user) {
    const std::string purpose =
        fmt::format("{} {} {}", facts.application(), user, value_in(facts.peers->own, "passwords"));
    return derived_password(facts.model_uuid, purpose).substr(0, kSaltLength);
}

JsonObject settle_system_logins(const Facts& facts, Changes& changes) {
    const JsonObject& live =
        object_or_empty(object_or_empty(facts.cluster->configuration, "pgherd"), "users");
    const auto live_verifier = [&](const std::string& name) {
        return text_in(object_or_empty(live, name), "password");
    };
    const std::string number = value_in(facts.peers->own, "passwords");
    const std::string checked =
        fmt::format("{} {:x}", number, hash_of(live_verifier("monitoring") + live_verifier("backup")));
    // Both users change in one patch, so one of them speaks for both.
    const bool current =
        live_verifier("monitoring").contains(base64_encode(login_salt(facts, "monitoring"))) ||
        value_in(facts.peers->own, "checked-logins") == checked;
    if (current || number.empty()) return {};
    const Bag* secret = ask_content(facts, members_secret(facts), changes);
    if (!secret) return {};
    JsonObject users;
    const auto add = [&](const std::string& name, JsonObject user) {
        const std::string password = value_in(*secret, name + "-password");
        // A new verifier would count as a new password, and replace the one from the other site.
        if (scram_accepts(live_verifier(name), password)) return;
        const auto verifier = scram_verifier(password, login_salt(facts, name), facts.iterations);
        if (!verifier) return;
        if (live.contains(name)) user.clear();  // People may have given it other rights.
        user["password"] = *verifier;
        users[name] = std::move(user);
    };
    add("monitoring", {{"roles", boost::json::array{"pg_monitor"}}});
    add("backup", {{"rights", boost::json::array{"superuser"}}});
    if (!users.empty()) return {{"pgherd", JsonObject{{"users", std::move(users)}}}};
    tell(changes, *facts.peers, true, {{"checked-logins", checked}});
    return {};
}

}  // namespace pgherd::charm
