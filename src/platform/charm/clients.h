// Applications that use a database: the relations `database` (postgresql_client), `db` and `db-admin`
// (pgsql).
//
// Each request (requests.h) has a user of its own, named by client_names.h. The way to a login has three
// steps, and a hook takes those that are due: a secret with a new password; the user in the cluster's
// configuration, of which the steward beside the primary makes a user in PostgreSQL; the grant of the secret,
// and its address in the relation's data. Juju 4.0 loses a grant in the hook that adds the secret, so these
// are never together.
//
// An application whose library knows no secrets finds the same fields in the relation's data.
#pragma once

#include "platform/charm/changes.h"
#include "platform/charm/configuration.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

struct Clients {
    ClientWishes wishes;  // for the cluster's configuration
    std::string trouble;  // what one of the applications asks for in vain
};

// Adds secrets, grants and relation data to `changes`, and questions. Only for the leader.
Clients serve_clients(const Facts& facts, Changes& changes);

}  // namespace pgherd::charm
