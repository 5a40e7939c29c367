// Finds the related authorities whose chains end before a root.
//
// Vault's charm is such an authority: it signs as an intermediate CA and does not pass on who has signed for
// it. OpenSSL, and so libpq and PgBouncer, verify only up to a root or to a certificate that is marked as a
// trust anchor.
#pragma once

#include <map>
#include <string>

#include "platform/charm/facts.h"

namespace pgherd::juju {

// The facts have their relations.
std::map<std::string, charm::Rootless> find_rootless(const charm::Facts& facts);

}  // namespace pgherd::juju
