#include "postgres/config/fallback.h"

#include <algorithm>
#include <array>
#include <functional>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "lib/base/text.h"
#include "lib/json/json.h"

namespace pgherd::postgres {

namespace {

// These are read at startup, but their former values could admit more clients or stop archiving.
constexpr std::array<std::string_view, 5> kNeverReverted{"archive_mode", "hba_file", "ident_file",
                                                         "unix_socket_group", "unix_socket_permissions"};
// These may protect something too, so they are reverted only after the others.
constexpr std::array<std::string_view, 2> kRevertedLate{"shared_preload_libraries",
                                                        "unix_socket_directories"};
// A reload tolerates a wrong value for these, but a start does not.
constexpr std::array<std::string_view, 4> kCheckedAtStart{"log_directory", "log_filename", "max_wal_size",
                                                          "min_wal_size"};
// The same goes for all TLS parameters. These have no say in which clients are trusted.
constexpr std::array<std::string_view, 8> kServerSideTls{
    "ssl_cert_file",  "ssl_key_file", "ssl_passphrase_command", "ssl_ciphers",
    "ssl_ecdh_curve", "ssl_groups",   "ssl_dh_params_file",     "ssl_tls13_ciphers"};

template <class List>
bool lists(const List& list, std::string_view name) {
    return std::ranges::contains(list, name);
}

using Selection = std::function<bool(const std::string& name)>;

UserSettings reverted(UserSettings settings, const Parameters& former, const Selection& select) {
    std::erase_if(settings.parameters, [&](const auto& parameter) { return select(parameter.first); });
    for (const auto& parameter : former)
        if (select(parameter.first)) settings.parameters.insert(parameter);
    return settings;
}

UserSettings with_loaded_rules(UserSettings wanted, const KeptSettings& kept) {
    const UserSettings& loaded = kept.settings;
    if (kept.configured_rules != rules_text(wanted)) return wanted;
    wanted.hba = loaded.hba;
    wanted.rules = loaded.rules;
    // The rejected rules may have been meant to replace a restriction that is gone now.
    if (!std::ranges::all_of(loaded.access,
                             [&](const std::string& line) { return lists(wanted.access, line); }))
        wanted.access = loaded.access;
    return wanted;
}

}  // namespace

std::string kept_settings_path(const std::string& data_dir) {
    return data_dir + "/pgherd.settings.json";
}

std::string kept_text(const KeptSettings& kept) {
    JsonObject document{{"parameters", boost::json::value_from(kept.settings.parameters)},
                        {"pg_hba", boost::json::value_from(kept.settings.hba)},
                        {"access", boost::json::value_from(kept.settings.access)},
                        {"rules", boost::json::value_from(kept.settings.rules)},
                        {"pg_ident", boost::json::value_from(kept.settings.ident)}};
    if (kept.configured_rules) document["configured_rules"] = *kept.configured_rules;
    return to_text(document);
}

Result<KeptSettings> read_kept(std::string_view text) {
    PGHERD_TRY(const JsonObject document, parse_json_object(text));
    const auto read = [&](std::string_view key, auto& target) {
        const Json* value = document.if_contains(key);
        auto result =
            boost::json::try_value_to<std::remove_cvref_t<decltype(target)>>(value ? *value : Json(nullptr));
        if (result) target = std::move(*result);
        return result.has_value();
    };
    KeptSettings kept;
    UserSettings& settings = kept.settings;
    if (!read("parameters", settings.parameters) || !read("pg_hba", settings.hba) ||
        !read("pg_ident", settings.ident))
        return fail(ErrorCode::invalid, "the saved settings have an invalid format");
    static_cast<void>(read("access", settings.access));  // version 0.1 kept none
    static_cast<void>(read("rules", settings.rules));    // nor did 0.2
    if (std::string rules; read("configured_rules", rules)) kept.configured_rules = std::move(rules);
    return kept;
}

std::string rules_text(const UserSettings& settings) {
    return fmt::format("{}\n\n{}\n\n{}", join(settings.access, "\n"), join(settings.rules, "\n"),
                       join(settings.hba, "\n"));
}

std::vector<UserSettings> fallbacks(const UserSettings& wanted, const KeptSettings& kept,
                                    const FallbackFacts& facts) {
    const UserSettings base = with_loaded_rules(wanted, kept);
    const Parameters& former = kept.settings.parameters;
    std::vector<Selection> kinds{
        [&](const std::string& name) {
            return facts.read_at_start.contains(name) && !lists(kNeverReverted, name) &&
                   !lists(kRevertedLate, name);
        },
        [](const std::string& name) { return lists(kCheckedAtStart, name); },
        // The binary does not describe the parameters of extensions. Those that stop a start are sizes.
        [&](const std::string& name) {
            const auto value = wanted.parameters.find(name);
            return name.contains('.') && value != wanted.parameters.end() && !value->second.empty() &&
                   is_digit(value->second.front());
        },
        [&](const std::string& name) {
            return lists(kServerSideTls, name) || (name == "ssl" && facts.lacks_certificate);
        },
        [](const std::string& name) { return lists(kRevertedLate, name); }};
    std::erase_if(kinds, [&](const Selection& kind) { return reverted(base, former, kind) == base; });
    // Each combination comes after all its parts, so the first one that works reverts nothing needlessly.
    std::vector<UserSettings> attempts{base};
    for (const Selection& kind : kinds)
        for (std::size_t without = 0, count = attempts.size(); without < count; ++without)
            attempts.push_back(reverted(attempts[without], former, kind));
    std::erase(attempts, wanted);
    return attempts;
}

std::vector<std::string> differences(const UserSettings& one, const UserSettings& other) {
    std::vector<std::string> names;
    for (const auto& [name, value] : one.parameters)
        if (const auto found = other.parameters.find(name);
            found == other.parameters.end() || found->second != value)
            names.push_back(name);
    for (const auto& [name, value] : other.parameters)
        if (!one.parameters.contains(name)) names.push_back(name);
    if (rules_text(one) != rules_text(other)) names.emplace_back("pg_hba");
    return names;
}

}  // namespace pgherd::postgres
