// The two CAs of a cluster of machines. Each machine has their keys, and issues its own certificates, so it
// needs nobody's help after it has been down for longer than they last.
//
// The cluster CA is the one that clients trust, and is renewed. The internal CA is for etcd and the machine
// services, and does not expire: etcd cannot reload a CA, and a failover must not depend on a renewal.
#pragma once

#include <string>

#include "cluster/spec/care.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

Result<ClusterKeys> make_cluster_keys(const std::string& scope);
// Writes the files of the internal certificate unless they match the identity. Returns whether it did.
Result<bool> tend_internal_certificate(const Identity& identity);

// Reads a copy of kAuthorityDir. It must have a CA that is still valid, with its key.
Result<ClusterCa> read_ca(const std::string& directory);
bool shares_a_ca(const ClusterCa& one, const ClusterCa& other);
void set_lifetimes(ClusterCa& ca, const TlsWish& wish);
// Creates the CA, or its successor when that is due.
Status renew_ca(ClusterCa& ca, const std::string& scope);
// Adds a CA that is trusted, but does not sign, so that clients can be given its certificate first. It
// replaces an earlier one of this kind.
Status add_successor_ca(ClusterCa& ca, const std::string& scope);
// Makes that CA the only one.
Status switch_to_successor_ca(ClusterCa& ca);
// Writes the member's certificate files if they are due. Returns when to call it again.
Result<WallTime> renew_member_certificate(const ClusterCa& ca, const Entry& self);

}  // namespace pgherd::machine
