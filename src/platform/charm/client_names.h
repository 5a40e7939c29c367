// What the users of relations are called.
//
// The usual name is `relation_id_<id>`, followed by the id of the request if it has one. An application may
// choose another one, and a password, in the secret that `requested-entity-secret` names. It may remove that
// secret once it has its login. So the leader notes the name in the peers' data, one hook before the cluster
// hears of it, and keeps it until the user is to go.
#pragma once

#include "platform/charm/changes.h"
#include "platform/charm/configuration.h"
#include "platform/charm/facts.h"
#include "platform/charm/requests.h"

namespace pgherd::charm {

std::string user_of(const Facts& facts, const Request& request);

// Whether a request has this user, or may have it: what a relation asks for cannot always be read.
bool is_asked_for(const Facts& facts, const std::string& user);

// The password that the application has chosen, or an empty one. Nothing: it cannot be served in this pass,
// because a question is open or its name is only being noted. An error has the text of a blocked status.
Result<std::optional<std::string>> settle_chosen_login(const Facts& facts, const Request& request,
                                                       const Care& live, Changes& changes);

// Users with chosen names go with their requests, and then their names are forgotten.
void release_chosen_names(const Facts& facts, const Care& live, ClientWishes& wishes, Changes& changes);

}  // namespace pgherd::charm
