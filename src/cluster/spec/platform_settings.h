// Where the files that pgherd renders for a member meet the dynamic configuration.
//
// As in Patroni, a member's file wins over the dynamic configuration. But nobody has chosen what `up`, the
// container and `render` write into that file, so it must not overrule a user in silence.
#pragma once

#include <map>
#include <string>

#include "cluster/model/agent_config.h"
#include "cluster/model/dynamic_config.h"

namespace pgherd {

// Whether the dynamic configuration names a certificate for PostgreSQL, or its key.
bool names_certificate(const DynamicConfig& dynamic);

// Such a certificate takes the place of the member's own, for PostgreSQL and PgBouncer. Members do not know
// its CA, so their sessions with PostgreSQL are then encrypted without verifying it. Gives whether it has
// changed `member`. A file that names another certificate than the steward's stays as it is.
bool yield_to_users_certificate(AgentConfig& member, const DynamicConfig& dynamic);

// What the rendered file of this member overrules of the dynamic configuration, by name, and why.
std::map<std::string, std::string> overruled_by_platform(const AgentConfig& member,
                                                         const DynamicConfig& dynamic);

}  // namespace pgherd
