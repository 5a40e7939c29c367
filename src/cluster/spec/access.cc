#include "cluster/spec/access.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "cluster/spec/former_users.h"
#include "cluster/spec/pgbouncer_charm.h"
#include "cluster/spec/site_accounts.h"
#include "lib/base/ip_address.h"
#include "lib/base/text.h"
#include "lib/json/section.h"

namespace pgherd {
namespace {

// Numbers and dots alone are an address that somebody has mistyped.
bool is_host_name(std::string_view text) {
    const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
    return std::ranges::any_of(text, is_letter) && std::ranges::all_of(text, [&](char c) {
               return is_letter(c) || is_digit(c) || c == '.' || c == '-' || c == '_';
           });
}

// As it stands in pg_hba.conf, where an address needs the length of its network. Empty if this is no place.
std::string place_in_hba(std::string_view text) {
    if (const auto network = IpNetwork::parse(text))
        return fmt::format("{}/{}", text.substr(0, text.find('/')), network->prefix_length);
    if (text.contains('/')) return "";
    if (const auto address = IpAddress::parse(text)) return fmt::format("{}/{}", text, address->bits());
    return std::string(is_host_name(text) ? text : "");
}

bool is_pgbouncer_charm(const Section& user) {
    std::vector<std::string> roles;
    bool absent = false;
    user.read("roles", roles);
    user.read("absent", absent);
    return !absent && std::ranges::count(roles, pgbouncer_charm::kRole) > 0;
}

}  // namespace

bool is_single_address(std::string_view place) {
    const std::string address(place.substr(0, place.find('/')));
    return IpAddress::parse(address) && place_in_hba(place) == place_in_hba(address);
}

bool is_place(std::string_view text) {
    return !place_in_hba(text).empty();
}

bool has_plain_name(std::string_view user) {
    return !user.starts_with('/') &&  // begins a regular expression since PostgreSQL 16, also in quotes
           std::ranges::none_of(user, [](char c) { return static_cast<unsigned char>(c) < ' '; });
}

Encryption encryption(const JsonObject& config) {
    Encryption wish;
    Mistakes ignored;
    const JsonObject in_force = with_site_accounts(config);
    const Section tls = Section(in_force, "", ignored).section("pgherd").section("tls");
    tls.read("enabled", wish.offered);
    tls.read("required", wish.required);
    return wish;
}

Restrictions restrictions(const JsonObject& config, const std::vector<std::string>& except) {
    Restrictions all;
    Mistakes ignored;
    const JsonObject everybody = present_and_former_users(config);
    const Section users(everybody, "", ignored);
    for (const auto& [name, json] : users.object()) {
        const Section user = users.section(std::string_view(name));
        if (!user.has("from") || !has_plain_name(name) || std::ranges::contains(except, name)) continue;
        std::vector<std::string> places;
        user.read("from", places);
        std::vector<std::string>& understood = all[name];
        for (const std::string& place : places)
            if (std::string text = place_in_hba(place); !text.empty()) understood.push_back(std::move(text));
    }
    return all;
}

std::vector<std::string> access_lines(const JsonObject& config, const std::vector<std::string>& except) {
    std::vector<std::string> lines;
    for (const auto& [name, places] : restrictions(config, except)) {
        const std::string quoted = quote_identifier(name);
        for (const std::string& place : places)
            lines.push_back(fmt::format("host all {} {} scram-sha-256", quoted, place));
        lines.push_back(fmt::format("host all {} all reject", quoted));
    }
    Mistakes ignored;
    const Section users = Section(config, "", ignored).section("pgherd").section("users");
    for (const auto& [name, json] : users.object()) {
        const Section user = users.section(std::string_view(name));
        if (!has_plain_name(name) || std::ranges::contains(except, name)) continue;
        if (!user.has("from") && is_pgbouncer_charm(user))
            lines.push_back(
                fmt::format("host all {} all md5", quote_identifier(pgbouncer_charm::lookup_user(name))));
    }
    return lines;
}

}  // namespace pgherd
