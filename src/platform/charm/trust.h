// Whom the pods trust besides the authorities of their system: those that the relation `receive-ca-cert`
// (interface certificate_transfer) gives.
//
// OpenSSL reads them wherever a program verifies a server and is not told by which authority. So they count
// for an S3 server whose relation carries none, and not among the members. They also complete the chain that
// clients get of a related authority.
#pragma once

#include <set>
#include <string>

#include "platform/charm/facts.h"

namespace pgherd::charm {

// As PEM; empty if there are none.
std::string received_authorities(const Facts& facts);

// The certificates of a value in relation data: one PEM, or JSON of one, or a list of them.
std::set<std::string> certificates_in(const std::string& value);
// All of them in one text, as files have them.
std::string bundle(const std::set<std::string>& certificates);

}  // namespace pgherd::charm
