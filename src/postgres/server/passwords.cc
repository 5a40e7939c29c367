#include "postgres/server/passwords.h"

#include "lib/base/text.h"

namespace pgherd::postgres {
namespace {

// Reads one field of a password file, up to the next ":" that is not escaped. `at` moves behind it.
std::string field(std::string_view line, std::size_t& at) {
    std::string result;
    for (; at < line.size() && line[at] != ':'; ++at) {
        if (line[at] == '\\' && at + 1 < line.size()) ++at;
        result += line[at];
    }
    ++at;
    return result;
}

const Credentials& rewind_user(const PostgresConfig& config) {
    return config.rewind.username.empty() ? config.superuser : config.rewind;
}

}  // namespace

std::map<std::string, std::string> read_password_file(std::string_view text) {
    std::map<std::string, std::string> result;
    for (const auto& line : split(text, '\n')) {
        std::size_t at = 0;
        for (int skipped = 0; skipped < 3; ++skipped) static_cast<void>(field(line, at));
        if (at >= line.size()) continue;
        std::string user = field(line, at);
        result.emplace(std::move(user), at < line.size() ? field(line, at) : std::string());
    }
    return result;
}

void FormerPasswords::remember(const PostgresConfig& config,
                               const std::map<std::string, std::string>& known) {
    for (const Credentials* user : {&config.superuser, &config.replication, &rewind_user(config)}) {
        const auto found = known.find(user->username);
        if (user->password_file.empty() || found == known.end()) continue;
        if (found->second != user->password) former_[user->username] = found->second;
    }
}

void FormerPasswords::change(const PostgresConfig& from, const PostgresConfig& to) {
    std::map<std::string, std::string> known;
    for (const Credentials* user : {&from.superuser, &from.replication, &rewind_user(from)})
        known[user->username] = in_force(*user).password;
    former_.clear();
    remember(to, known);
}

Credentials FormerPasswords::in_force(const Credentials& user) const {
    Credentials result = user;
    if (const auto found = former_.find(user.username); found != former_.end())
        result.password = found->second;
    return result;
}

}  // namespace pgherd::postgres
