// How `ctl psql` calls the real psql. The connection is described by libpq's variables, so that whatever the
// user adds as arguments counts more. The password is in neither, but in a password file.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/agent_config.h"
#include "lib/base/environment.h"

namespace pgherd::ctl {

// The words after the verb, with ctl's own options first and "--" before those that are for psql.
std::vector<std::string> with_psql_words_apart(const std::vector<std::string>& words);

Environment psql_environment(Environment environment, const Member& member, const Credentials& login);

// A line of a password file that counts for this member alone. Empty if the login has no password.
std::string password_line(const Member& member, const Credentials& login);

}  // namespace pgherd::ctl
