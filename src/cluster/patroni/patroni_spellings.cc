#include "cluster/patroni/patroni_spellings.h"

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/format.h>

#include "lib/base/command_words.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

constexpr auto kOptionalSections = std::to_array<std::string_view>(
    {"tags", "log", "ctl", "watchdog", "restapi.http_extra_headers", "restapi.https_extra_headers",
     "postgresql.parameters", "postgresql.callbacks", "postgresql.recovery_conf", "postgresql.bin_name"});
constexpr auto kOptionalLists =
    std::to_array<std::string_view>({"postgresql.pg_hba", "postgresql.pg_ident", "postgresql.basebackup",
                                     "postgresql.rewind", "bootstrap.initdb", "bootstrap.pg_hba"});
constexpr auto kToolOptions =
    std::to_array<std::string_view>({"bootstrap.initdb", "postgresql.basebackup", "postgresql.rewind"});

struct Synonym {
    std::string_view path;
    std::string_view written;
    std::string_view usual;
};
constexpr auto kSynonyms = std::to_array<Synonym>({{"log.level", "notset", "DEBUG"},
                                                   {"log.level", "warn", "WARNING"},
                                                   {"log.level", "fatal", "CRITICAL"},
                                                   {"log.level", "0", "DEBUG"},
                                                   {"log.level", "10", "DEBUG"},
                                                   {"log.level", "20", "INFO"},
                                                   {"log.level", "30", "WARNING"},
                                                   {"log.level", "40", "ERROR"},
                                                   {"log.level", "50", "CRITICAL"},
                                                   {"watchdog.mode", "auto", "automatic"},
                                                   {"watchdog.mode", "require", "required"},
                                                   {"watchdog.mode", "disable", "off"},
                                                   {"watchdog.mode", "disabled", "off"}});

// The value at a path such as "postgresql.listen", or null.
Json* value_at(JsonObject& document, std::string_view path) {
    const auto dot = path.find('.');
    Json* value = document.if_contains(path.substr(0, dot));
    if (!value || value->is_null()) return nullptr;
    if (dot == std::string_view::npos) return value;
    return value->is_object() ? value_at(value->get_object(), path.substr(dot + 1)) : nullptr;
}

// Sets a key that is absent, and makes the sections around it.
void supply(JsonObject& document, std::string_view path, Json value) {
    const auto dot = path.find('.');
    Json& inner = document[path.substr(0, dot)];
    if (dot == std::string_view::npos) {
        if (inner.is_null()) inner = std::move(value);
        return;
    }
    if (inner.is_null()) inner.emplace_object();
    if (inner.is_object()) supply(inner.get_object(), path.substr(dot + 1), std::move(value));
}

// The usual key wins over the former one.
void move_key(JsonObject& document, Places& places, std::string_view from, std::string_view to) {
    Json* value = value_at(document, from);
    if (!value || value_at(document, to)) return;
    places.places.emplace(to, places.of(from));
    supply(document, to, std::exchange(*value, nullptr));
}

void rewrite_former_keys(JsonObject& document, Places& places) {
    move_key(document, places, "postgresql.name", "name");
    if (!value_at(document, "postgresql.authentication")) {
        move_key(document, places, "postgresql.superuser", "postgresql.authentication.superuser");
        move_key(document, places, "postgresql.replication", "postgresql.authentication.replication");
    }
    if (const Json* user = value_at(document, "postgresql.pg_rewind"); user && user->is_object())
        move_key(document, places, "postgresql.pg_rewind", "postgresql.authentication.superuser");
    for (const std::string section : {"restapi", "ctl"}) {
        Json* login = value_at(document, section + ".auth");
        if (!login || !login->is_string() || value_at(document, section + ".authentication")) continue;
        const std::string text(login->get_string());
        const auto colon = text.find(':');
        if (colon == std::string::npos) continue;
        *login = JsonObject{{"username", text.substr(0, colon)}, {"password", text.substr(colon + 1)}};
        move_key(document, places, section + ".auth", section + ".authentication");
    }
}

// To Patroni the last colon always begins the port: ":::8008", "::1:5432", "fd00::7:5432". Where the whole
// text is an IPv6 address, too, it stays one unless it ends with the usual port.
std::string with_brackets(std::string_view address, std::string_view usual_port) {
    address = trim(address);
    const auto colon = address.rfind(':');
    if (colon == address.find(':') || address.starts_with('[')) return std::string(address);
    const std::string_view host = address.substr(0, colon), port = address.substr(colon + 1);
    const bool whole_host = host == "::" || !host.ends_with(':');
    const bool is_port = parse_uint(port) && (port == usual_port || port.size() == 5 || host == "::" ||
                                              host == "::1" || std::ranges::count(host, ':') == 7);
    return whole_host && is_port ? fmt::format("[{}]:{}", host, port) : std::string(address);
}

void rewrite_addresses(JsonObject& document) {
    for (const auto& [path, port] :
         {std::pair("restapi.listen", "8008"), std::pair("restapi.connect_address", "8008"),
          std::pair("postgresql.listen", "5432"), std::pair("postgresql.connect_address", "5432")}) {
        Json* value = value_at(document, path);
        if (!value || !value->is_string()) continue;
        std::vector<std::string> hosts = split(value->get_string(), ',');
        hosts.back() = with_brackets(hosts.back(), port);
        *value = join(hosts, ",");
    }
    if (Json* listen = value_at(document, "restapi.listen"); listen && listen->is_string())
        if (listen->get_string().rfind(':') == 0) listen->get_string().insert(0, "*");
}

// "https://user:password@host:2379"
void rewrite_etcd_url(JsonObject& document, const std::string& section) {
    Json* value = value_at(document, section + ".url");
    if (!value || !value->is_string()) return;
    std::string url(value->get_string());
    const auto scheme = url.find("://"), at = url.rfind('@');
    if (scheme == std::string::npos || at == std::string::npos || at < scheme) return;
    const std::string login = url.substr(scheme + 3, at - scheme - 3);
    *value = url.erase(scheme + 3, login.size() + 1);
    const auto colon = login.find(':');
    supply(document, section + ".username", Json(login.substr(0, colon)));
    if (colon != std::string::npos) supply(document, section + ".password", Json(login.substr(colon + 1)));
}

// An option that is false or has no value is left out, and a value loses the quotes of a shell.
void rewrite_options(JsonObject& options) {
    JsonObject kept;
    for (const auto& [name, value] : options) {
        if (name == "data-checksums" && value == Json(false)) kept["no-data-checksums"] = true;
        if (value.is_null() || value == Json(false)) continue;
        kept[name] = value;
        const std::string text = text_in(options, name);
        if (!text.starts_with('\'') && !text.starts_with('"')) continue;
        if (const auto words = split_command(text); words && words->size() == 1) kept[name] = words->front();
    }
    options = std::move(kept);
}

// Python's YAML reads 1_048_576 and 0x100000 as numbers.
void rewrite_number(Json& value) {
    if (!value.is_string()) return;
    std::string text(value.get_string());
    const bool hexadecimal = text.starts_with("0x");
    if (!hexadecimal && !(text.contains('_') && is_digit(text.front()))) return;
    std::erase(text, '_');
    const std::string_view digits = std::string_view(text).substr(hexadecimal ? 2 : 0);
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number, hexadecimal ? 16 : 10);
    if (error == std::errc{} && end == digits.end()) value = number;
}

// Only where nothing but a number can be meant.
void rewrite_numbers(JsonObject& document) {
    for (const char* path : {"bootstrap.dcs", "bootstrap.dcs.postgresql.parameters", "postgresql.parameters"})
        if (Json* section = value_at(document, path); section && section->is_object())
            for (auto& entry : section->get_object()) {
                const std::string_view key = entry.key();
                if (key.starts_with("max") || key.contains("_max_") || key.ends_with("_timeout") ||
                    key.ends_with("ttl"))
                    rewrite_number(entry.value());
            }
}

}  // namespace

bool stands_for_no_section(const Json& value) {
    return value == Json("") || value == Json(false) || (value.is_array() && value.get_array().empty());
}

void rewrite_patroni_spellings(JsonObject& document, Places& places) {
    for (const std::string_view path : kOptionalSections)
        if (Json* value = value_at(document, path); value && stands_for_no_section(*value)) *value = nullptr;
    for (const std::string_view path : kOptionalLists)
        if (Json* value = value_at(document, path); value && (*value == Json("") || *value == JsonObject()))
            *value = nullptr;
    for (const Synonym& synonym : kSynonyms)
        if (Json* value = value_at(document, synonym.path);
            value && iequals(scalar_text(*value).value_or(""), synonym.written))
            *value = synonym.usual;
    for (const std::string_view path : kToolOptions) {
        Json* options = value_at(document, path);
        if (options && options->is_object()) rewrite_options(options->get_object());
        if (options && options->is_array())
            for (Json& option : options->get_array())
                if (option.is_object()) rewrite_options(option.get_object());
    }
    rewrite_former_keys(document, places);
    rewrite_addresses(document);
    rewrite_etcd_url(document, "etcd3");
    rewrite_etcd_url(document, "etcd");
    rewrite_numbers(document);
}

}  // namespace pgherd
