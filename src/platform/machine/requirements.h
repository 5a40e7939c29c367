// What a member finds out about itself for a machine that wants to join.
#pragma once

#include <string>

#include "cluster/spec/care.h"
#include "lib/eventloop/async.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

// The requirements that follow from the cluster spec, and from this machine's processor and C library.
Requirements requirements_of(const Care& care);
// Adds the version, size, locales and preloaded libraries of the member's running PostgreSQL.
Async<void> add_server_requirements(const AgentConfig& agent, Requirements& requirements);
// The version of the installed etcd, such as "3.4".
Async<std::string> etcd_version();

}  // namespace pgherd::machine
