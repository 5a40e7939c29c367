#include "platform/charm/client_roles.h"

#include <algorithm>
#include <array>

#include "cluster/spec/care.h"
#include "lib/base/text.h"

namespace pgherd::charm {
namespace {

struct Role {
    std::string_view asked;
    std::string_view roles;  // with blanks between
    std::string_view rights;
};
// The roles that `postgresql-k8s` makes for itself, by what they may do.
constexpr std::array<Role, 6> kRoles{{{"admin", "pg_read_all_data pg_write_all_data", "createdb"},
                                      {"charmed_admin", "pg_read_all_data pg_write_all_data", ""},
                                      {"charmed_databases_owner", "", "createdb"},
                                      {"charmed_dml", "pg_read_all_data pg_write_all_data", ""},
                                      {"charmed_read", "pg_read_all_data pg_monitor", ""},
                                      {"charmed_stats", "pg_monitor", ""}}};

void add(std::string_view words, std::vector<std::string>& list) {
    for (std::string& word : split(words, ' '))
        if (!word.empty() && !std::ranges::contains(list, word)) list.push_back(std::move(word));
}

}  // namespace

Result<Powers> powers_of(std::string_view asked) {
    Powers powers;
    for (const std::string& part : split(asked, ',')) {
        const std::string word = to_lower(trim(part));
        if (word.empty()) continue;
        const auto role = std::ranges::find(kRoles, std::string_view(word), &Role::asked);
        if (role != kRoles.end()) {
            add(role->roles, powers.roles);
            add(role->rights, powers.rights);
        } else if (std::ranges::contains(kRights, std::string_view(word))) {
            add(word, powers.rights);
        } else if (word.starts_with("pg_")) {  // one of PostgreSQL's own; the steward says if there is none
            add(word, powers.roles);
        } else {
            return invalid(word);
        }
    }
    return powers;
}

}  // namespace pgherd::charm
