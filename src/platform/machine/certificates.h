// The two CAs of a cluster of machines. Each machine has their keys, and issues its own certificates, so it
// needs nobody's help after it has been down for longer than they last.
//
// The cluster CA is the one that clients trust, and is renewed. The internal CA is for etcd and the machine
// services, and outlasts the cluster: etcd cannot reload a CA, and a failover must not depend on a renewal.
#pragma once

#include <string>

#include "cluster/spec/care.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

Result<ClusterKeys> make_cluster_keys(const std::string& scope);
Status issue_internal_certificate(const Identity& identity);

void set_lifetimes(ClusterCa& ca, const TlsWish& wish);
// Creates the CA, or its successor when that is due.
Status renew_ca(ClusterCa& ca, const std::string& scope);
// Writes the member's certificate files if they are due. Returns when to call it again.
Result<WallTime> renew_member_certificate(const ClusterCa& ca, const Entry& self);

}  // namespace pgherd::machine
