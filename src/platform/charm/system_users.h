// The option `system-users`: a secret in which people choose passwords for the cluster's own users.
//
// The leader copies them into the members' secret. Reading a secret is slow, so the leader notes in the
// peers' data which one it has copied. It reads that one again only when Juju reports a change, and in the
// hooks that look closely. A secret that could not be copied is read in every hook.
#pragma once

#include <array>

#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

inline constexpr const char* kSystemUsersOption = "system-users";
inline constexpr std::array<std::string_view, 6> kSystemUsers{"operator",   "replication", "rewind",
                                                              "monitoring", "backup",      "patroni"};

// Whether the password consists of printable ASCII characters, and has at least one.
bool is_usable_password(std::string_view password);

// Only for the leader, after it has decided what else becomes of the members' secret in this hook. Gives the
// text of a blocked status, or an empty one.
std::string settle_system_users(const Facts& facts, Changes& changes);

// The members do not log in as `monitoring` or `backup`. These are for people and their tools, and are users
// in the cluster's configuration; `backup` only once somebody has set its password. Gives the merge patch
// that brings them up to the members' secret. Only for the leader, and if the cluster answers.
JsonObject settle_system_logins(const Facts& facts, Changes& changes);

// The salt of such a user's verifier. It changes with the number of the members' passwords, so a hook sees
// that a verifier is out of date without reading the secret.
std::string login_salt(const Facts& facts, std::string_view user);

}  // namespace pgherd::charm
