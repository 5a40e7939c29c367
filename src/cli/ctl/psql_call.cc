#include "cli/ctl/psql_call.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <string_view>

#include <fmt/format.h>

namespace pgherd::ctl {
namespace {

// psql has none of these but -h, whose work --member does here.
constexpr std::array<std::string_view, 4> kOwnFlags{"-k", "--insecure", "-h", "--help"};
constexpr std::array<std::string_view, 11> kOwnOptions{
    "-m",      "--member",  "-r",    "--role", "--dir", "--config", "--config-file",
    "--store", "--dcs-url", "--dcs", "--scope"};

// "channel_binding" is PGCHANNELBINDING.
std::string variable_for(const std::string& option) {
    std::string name = "PG";
    for (const char c : option)
        if (c != '_') name += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    return name;
}

std::string password_field(std::string_view text) {
    std::string field;
    for (const char c : text) field.append(c == ':' || c == '\\' || c == '*' ? "\\" : "").push_back(c);
    return field;
}

}  // namespace

std::vector<std::string> with_psql_words_apart(const std::vector<std::string>& words) {
    std::vector<std::string> own, others;
    auto word = words.begin();
    for (; word != words.end() && *word != "--"; ++word) {
        const bool has_value = std::ranges::contains(kOwnOptions, *word);
        const bool attached =
            word->starts_with("--") && std::ranges::contains(kOwnOptions, word->substr(0, word->find('=')));
        (has_value || attached || std::ranges::contains(kOwnFlags, *word) ? own : others).push_back(*word);
        if (!has_value) continue;
        if (++word == words.end()) return own;  // the parser says that the value is missing
        own.push_back(*word);
    }
    if (word != words.end()) others.insert(others.end(), word + 1, words.end());
    own.emplace_back("--");
    own.insert(own.end(), others.begin(), others.end());
    return own;
}

Environment psql_environment(Environment environment, const Member& member, const Credentials& login) {
    // Each of these would lead to another server. The last one is for Debian's wrapper of psql.
    for (const char* name : {"PGHOSTADDR", "PGSERVICE", "PGCLUSTER"}) environment.erase(name);
    environment["PGHOST"] = member.host();
    environment["PGPORT"] = std::to_string(member.port());
    if (!login.username.empty()) environment["PGUSER"] = login.username;
    environment.try_emplace("PGDATABASE", "postgres");
    environment.try_emplace("PGCONNECT_TIMEOUT", "5");
    // libpq has no variable for the password of a key, and asks for it.
    for (const auto& [option, value] : login.options)
        if (option != "sslpassword") environment.try_emplace(variable_for(option), value);
    return environment;
}

std::string password_line(const Member& member, const Credentials& login) {
    if (login.password.empty()) return "";
    return fmt::format("{}:{}:*:{}:{}\n", password_field(member.host()), member.port(),
                       password_field(login.username), password_field(login.password));
}

}  // namespace pgherd::ctl
