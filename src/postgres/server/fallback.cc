#include "postgres/server/fallback.h"

#include <algorithm>
#include <array>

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
    return std::ranges::find(list, name) != list.end();
}

template <class Select>
UserSettings reverted(UserSettings settings, const Parameters& former, Select select) {
    std::erase_if(settings.parameters, [&](const auto& parameter) { return select(parameter.first); });
    for (const auto& parameter : former)
        if (select(parameter.first)) settings.parameters.insert(parameter);
    return settings;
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

std::optional<UserSettings> next_fallback(const UserSettings& wanted, const UserSettings& failed,
                                          const KeptSettings& kept, const FallbackFacts& facts) {
    UserSettings with_loaded_rules = failed;
    if (kept.configured_rules == rules_text(wanted)) {
        with_loaded_rules.hba = kept.settings.hba;
        with_loaded_rules.rules = kept.settings.rules;
    }
    const Parameters& former = kept.settings.parameters;
    // The binary does not describe the parameters of extensions. Those that stop a start are sizes.
    const auto is_size_of_extension = [&](const std::string& name) {
        const auto value = wanted.parameters.find(name);
        return name.contains('.') && value != wanted.parameters.end() && !value->second.empty() &&
               is_digit(value->second.front());
    };
    const std::array steps{
        reverted(failed, former,
                 [&](const std::string& name) {
                     return facts.read_at_start.contains(name) && !lists(kNeverReverted, name) &&
                            !lists(kRevertedLate, name);
                 }),
        reverted(failed, former, [](const std::string& name) { return lists(kCheckedAtStart, name); }),
        reverted(failed, former, is_size_of_extension),
        reverted(failed, former,
                 [&](const std::string& name) {
                     return lists(kServerSideTls, name) || (name == "ssl" && facts.lacks_certificate);
                 }),
        reverted(failed, former, [](const std::string& name) { return lists(kRevertedLate, name); }),
        std::move(with_loaded_rules)};
    const auto step = std::ranges::find_if(steps, [&](const UserSettings& next) { return next != failed; });
    return step == steps.end() ? std::nullopt : std::optional(*step);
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
