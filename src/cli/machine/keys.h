// `pgherd machine rotate-keys` and `retire-ca`. They only change the roster, and the machines do the rest.
#pragma once

#include "cli/machine/session.h"

namespace pgherd::machine {

// For the questions of the commands that replace the keys.
inline constexpr const char* kKeyChangeEffect =
    "The superuser and the REST API will get new passwords, and all tokens will be revoked.";

// Refuses a cluster in which a machine could not follow the change.
Status check_keys_replaceable(const States& states);
// Waits for the change that the roster asks for, and says which secrets are left to the administrator.
Status await_key_change(Session& session);

Status rotate_keys(Session& session, bool force);
Status retire_previous_ca(Session& session, bool force);

}  // namespace pgherd::machine
