// PgBouncer beside this member: one that leads everybody to the primary, whichever member that is, and one
// that leads readers to the standbys. When clients are held back is decided in steward/policy/pooler.h.
#pragma once

#include <memory>
#include <optional>

#include "lib/base/endpoint.h"
#include "steward/core/duty.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class PoolerFiles;

std::shared_ptr<PoolerFiles> make_pooler_files(const Tools& tools);
std::unique_ptr<Duty> make_pooler_duty(const Tools& tools, std::shared_ptr<PoolerFiles> files);
std::unique_ptr<Duty> make_standby_pooler_duty(const Tools& tools, std::shared_ptr<PoolerFiles> files);
// Beside the primary: the role with which PgBouncer looks up passwords.
std::unique_ptr<Duty> make_pooler_login_duty(const Tools& tools);

// The advice for PgBouncer::full_pool().
inline constexpr const char* kFullPoolHint =
    "Shorten the transactions or sessions, or raise pooler.pool_size and max_connections.";

// What a steward's session on the primary is for, as its application_name says: "pgherd pooler of MEMBER".
// Release 0.1 has "pgherd pooler MEMBER", which tells that its PgBouncer needs care::Lookup::function.
inline constexpr std::string_view kPoolerSession = "pooler of";

// Where a member's server listens, if it is there and says so.
inline std::optional<Endpoint> address_of(const api::ClusterMember* member) {
    if (!member || member->host.empty()) return std::nullopt;
    return Endpoint{member->host, member->port};
}

inline Report port_is_taken(const std::string& trouble, Duration again) {
    return {.text = "cannot serve clients: " + trouble,
            .again = again,
            .trouble = true,
            .hint = "Stop that program. The pooler then takes the port by itself."};
}

}  // namespace pgherd::steward
