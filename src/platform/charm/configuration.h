// From options and relations to the cluster's configuration, by way of the cluster document.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "cluster/spec/care.h"
#include "cluster/spec/relation_users.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

// Begins the names of the users that relations have; their numbers follow.
inline constexpr std::string_view kClientPrefix = kRelationUserPrefix;

struct ClientWishes {
    std::map<std::string, DatabaseWish> databases;
    std::map<std::string, UserWish> users;
};

// How the configuration should be, given how it is. `clients`: databases and users of relations. Errors name
// an option and what would be right.
Result<JsonObject> wanted_configuration(const Facts& facts, const ClientWishes& clients,
                                        const JsonObject& live);

// Replaces what a configuration says of backups by what another one says.
void take_backups(const JsonObject& from, JsonObject& configuration);

}  // namespace pgherd::charm
