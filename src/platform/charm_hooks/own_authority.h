// The application's own certificate authority, which signs for its members. It lies in the members' secret.
#pragma once

#include <string>
#include <vector>

#include "platform/charm/facts.h"

namespace pgherd::juju {

// The authority as it has to be from now on, with a successor in time. `secret`: the content of the members'
// secret, which need not have one yet. `name`: of the authority.
Result<charm::Authority> tend_own_authority(const charm::Bag& secret, const std::string& name, WallTime now);

// A unit's key and certificate, which last as long as the authority signs. Empty if the secret has no
// authority. `names`: by which others reach the unit.
Result<charm::Bag> own_certificate(const charm::Bag& secret, const std::vector<std::string>& names,
                                   WallTime now);

}  // namespace pgherd::juju
