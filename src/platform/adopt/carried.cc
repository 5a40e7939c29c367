#include "platform/adopt/carried.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/ip_address.h"
#include "lib/base/text.h"
#include "postgres/config/adoption.h"
#include "postgres/config/rendering.h"

namespace pgherd::adopt {
namespace {

constexpr std::array<std::string_view, 8> kOfOnePlace{
    "data_directory",       "hba_file",     "ident_file", "external_pid_file",
    "stats_temp_directory", "cluster_name", "port",       "listen_addresses"};

std::string conf_value(std::string_view value) {
    std::string text = "'";
    for (const char c : value)
        if (c == '\n')
            text += "\\n";
        else
            text.append(c == '\'' || c == '\\' ? 2 : 1, c);
    return text + "'";
}

// With one blank between its fields. `has_file`: a field begins with @.
std::string entry_in(std::string_view line, bool& has_file) {
    std::string entry;
    bool quoted = false;
    for (const char c : line) {
        if (c == '"') quoted = !quoted;
        if (!quoted && c == '#') break;
        const bool blank = !quoted && (c == ' ' || c == '\t' || c == '\r');
        if (!quoted && c == '@' && (entry.empty() || entry.back() == ' ' || entry.back() == ','))
            has_file = true;
        if (!blank || !entry.ends_with(' ')) entry += blank ? ' ' : c;
    }
    return std::string(trim(entry));
}

}  // namespace

std::string carried_settings(const postgres::ConfFiles& conf, const std::string& source) {
    std::string from = source;
    std::ranges::replace(from, '\n', '?');
    std::string text =
        fmt::format("# The settings that `pgherd ctl adopt` has found in {} and its includes.\n", from);
    for (const auto& [name, setting] : conf.settings)
        if (!std::ranges::contains(kOfOnePlace, name))
            text += fmt::format("{} = {}\n", name, conf_value(setting.value));
    return text;
}

Result<std::vector<std::string>> entries_in(const std::string& text, const std::string& source) {
    std::vector<std::string> entries;
    std::string continued;
    int number = 0;
    for (std::string line : split(text + "\n", '\n')) {
        ++number;
        if (line.ends_with('\r')) line.pop_back();
        continued += line;
        if (line.ends_with('\\')) {
            continued.pop_back();
            continue;
        }
        bool has_file = false;
        std::string entry = entry_in(continued, has_file);
        continued.clear();
        const std::string first = split(entry, ' ').front();
        if (has_file || first == "include" || first == "include_if_exists" || first == "include_dir")
            return invalid(fmt::format(
                "{}:{} refers to another file, which the other members would not have; inline its content",
                source, number));
        if (!entry.empty()) entries.push_back(std::move(entry));
    }
    return entries;
}

Result<AddedRules> added_rules(const PostgresConfig& member, const std::vector<std::string>& present,
                               const std::vector<std::string>& networks) {
    if (networks.empty())
        return invalid(
            "--network is required: it specifies the network that the members connect from, such as "
            "10.0.0.0/24");
    const std::string superuser = quote_identifier(member.superuser.username);
    const std::string replicator = quote_identifier(member.replication.username);
    const std::string rewinder =
        member.rewind.username.empty() ? superuser : quote_identifier(member.rewind.username);
    AddedRules rules;
    const std::string host = postgres::local_host(member);
    if (!postgres::takes_password(join(present, "\n"), member.superuser.username, host))
        rules.before.push_back(fmt::format("host all {} {} scram-sha-256", superuser,
                                           host == "127.0.0.1" ? "127.0.0.1/32" : "samehost"));
    for (const std::string& network : networks) {
        if (!IpNetwork::parse(network))
            return invalid(
                fmt::format("--network: \"{}\" is not ADDRESS/BITS, such as 10.0.0.0/24", network));
        rules.before.push_back(fmt::format("host replication {} {} scram-sha-256", replicator, network));
        rules.before.push_back(fmt::format("host postgres {} {} scram-sha-256", rewinder, network));
        // This method uses SCRAM for all who have such a password, and lets older ones in, too.
        rules.after.push_back(fmt::format("host all all {} md5", network));
    }
    return rules;
}

}  // namespace pgherd::adopt
