// The actions for replication between two applications, with the texts of postgresql-k8s where it has some.
#pragma once

#include "platform/charm_hooks/action_call.h"

namespace pgherd::juju {

// Links this site with the one of the relation `replication-offer`, and writes the link there.
Status offer_link(Call& call, const charm::Facts& facts);
Result<Results> create_replication(Call& call);
Result<Results> promote_cluster(Call& call, bool force);
// The password that counts for a system user, which may be the other site's.
std::string password_in_force(Call& call, std::string_view user, std::string own);
// Whether the other site has overruled this password. That site sends only the verifier of its own.
bool has_other_sites_password(const JsonObject& config, const std::string& user, const std::string& own);

}  // namespace pgherd::juju
