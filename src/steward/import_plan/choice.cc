#include "steward/import_plan/choice.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/utf8.h"
#include "steward/import_plan/texts.h"

namespace pgherd::importing {
namespace {

constexpr std::size_t kLongestName = 63;
constexpr auto kServiceDatabases = std::to_array<std::string_view>(
    {"rdsadmin", "cloudsqladmin", "azure_maintenance", "azure_sys", "_aiven", "_dodb"});
constexpr auto kClustersOwn = std::to_array<std::string_view>({"postgres", "template0", "template1"});

Database read_choice(const std::string& word, const std::vector<std::string>& existing) {
    const std::size_t sign = word.rfind('=');
    if (sign == std::string::npos || std::ranges::count(existing, word) > 0) return {word, word};
    return {word.substr(0, sign), word.substr(sign + 1)};
}

Status check_choice(const Database& one, const std::vector<std::string>& existing,
                    const std::vector<Database>& others) {
    if (std::ranges::count(existing, one.name) == 0)
        return invalid(fmt::format("the source has no database \"{}\" that accepts connections; it has {}",
                                   to_utf8(one.name), name_list(existing)));
    if (!is_utf8(one.name) || (one.name + one.target).contains('\n'))
        return invalid(
            fmt::format("the name of database \"{}\" has a line break or is not valid UTF-8; rename it",
                        to_utf8(one.name)));
    if (one.target.empty() || one.target.size() > kLongestName || one.target.starts_with(kPrefix))
        return invalid(
            fmt::format("the new name of database \"{}\" must have 1 to {} bytes, and must not begin with {}",
                        one.name, kLongestName, kPrefix));
    if (std::ranges::count(kClustersOwn, one.target) > 0)
        return invalid(
            fmt::format("the cluster needs its own database \"{}\"; choose another name, as in {}=app",
                        one.target, one.name));
    for (const Database& other : others)
        if (other.name == one.name || other.target == one.target)
            return invalid(fmt::format("database \"{}\" is named twice",
                                       other.name == one.name ? one.name : one.target));
    return {};
}

}  // namespace

bool is_service_database(const std::string& name) {
    return std::ranges::count(kServiceDatabases, name) > 0;
}

Result<std::vector<Database>> choose_databases(const std::vector<std::string>& wanted,
                                               const std::vector<std::string>& existing,
                                               bool postgres_has_data) {
    std::vector<std::string> words = wanted;
    if (wanted.empty())
        for (const std::string& name : existing)
            if (name == "postgres" ? postgres_has_data : !is_service_database(name)) words.push_back(name);
    if (words.empty()) return invalid("the source has no database to import");
    std::vector<Database> chosen;
    for (const std::string& word : words) {
        Database one = read_choice(word, existing);
        PGHERD_CHECK(check_choice(one, existing, chosen));
        chosen.push_back(std::move(one));
    }
    return chosen;
}

}  // namespace pgherd::importing
