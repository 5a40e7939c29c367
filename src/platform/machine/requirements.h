// What a member finds out about itself for a machine that wants to join.
#pragma once

#include <string>

#include "cluster/spec/care.h"
#include "lib/eventloop/async.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

// Those that follow from the cluster spec, and from this machine's processor and C library.
Requirements requirements_of(const Care& care);
// Adds those of the member's running PostgreSQL.
Async<void> add_server_requirements(const AgentConfig& agent, Requirements& requirements);
// Of the installed binary: "3.4".
Async<std::string> etcd_version();

}  // namespace pgherd::machine
