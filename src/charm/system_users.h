// The option `system-users`: a secret in which people choose passwords for the cluster's own users.
//
// The leader copies them into the members' secret. Reading a secret is slow, so the leader notes in the
// peers' data which one it has copied. It reads that one again only when Juju reports a change, and in the
// hooks that look closely. A secret that could not be copied is read in every hook.
#pragma once

#include <array>

#include "charm/changes.h"
#include "charm/facts.h"

namespace pgherd::charm {

inline constexpr const char* kSystemUsersOption = "system-users";
inline constexpr std::array<std::string_view, 5> kSystemUsers{"operator", "replication", "rewind",
                                                              "monitoring", "patroni"};

// Whether the password consists of printable ASCII characters, and has at least one.
bool is_usable_password(std::string_view password);

// Only for the leader, after it has decided what else becomes of the members' secret in this hook. Gives the
// text of a blocked status, or an empty one.
std::string settle_system_users(const Facts& facts, Changes& changes);

}  // namespace pgherd::charm
