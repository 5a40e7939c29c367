// Replaces the passwords of pgherd's own accounts on a member. The agent follows their files by itself.
#pragma once

#include <map>
#include <string>

#include "lib/eventloop/async.h"
#include "platform/roster/roster.h"

namespace pgherd::machine {

// The name of a password file that the agent's configuration does not use, because the administrator has
// given it that password in another way. Empty if there is none.
std::string unmanaged_password();

// By the names of their files. A cluster that follows another gets only a REST password, because its roles
// are copies of the other's.
Result<std::map<std::string, std::string>> make_own_passwords(bool follows_remote);

// Writes the roster's new passwords. Returns true once this member's PostgreSQL has them, and the sessions
// that removed machines had opened with the old ones are gone.
Async<bool> take_own_passwords(Roster roster, bool follows_remote);

}  // namespace pgherd::machine
