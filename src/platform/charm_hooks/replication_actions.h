// The actions for replication between two applications, with the texts of postgresql-k8s where it has some.
#pragma once

#include "platform/charm_hooks/action_call.h"

namespace pgherd::juju {

Result<Results> create_replication(Call& call);
Result<Results> promote_cluster(Call& call, bool force);
// The password that counts for a system user, which may be the other site's.
std::string password_in_force(Call& call, std::string_view user, std::string own);
// For a user in the configuration, of whose password the other site sends only the verifier.
bool has_other_sites_password(const JsonObject& config, const std::string& user, const std::string& own);

}  // namespace pgherd::juju
