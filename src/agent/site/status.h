// What a site says about the pair: who is the primary site, the lag, and what an administrator must do.
#pragma once

#include <optional>
#include <string>

#include "cluster/api/site_status.h"
#include "cluster/model/site_secrets.h"
#include "cluster/spec/care.h"

namespace pgherd::site {

// No report for this long means that the other site is unreachable.
inline constexpr Duration kSilence = std::chrono::seconds(8);

struct Picture {
    const SiteState& state;
    const SiteWish& wish;
    const SiteReport& own;
    const SiteReport* other = nullptr;            // the last one from its leader
    Duration silent = {};                         // since then, or since this member began to listen
    std::string error = {};                       // of the last attempt to reach it
    std::string local_trouble = {};               // with the secrets or the binaries
    std::int64_t highest_term_heard = 0;          // from any of its members
    std::optional<Duration> since_complete = {};  // see Lag
    Lsn last_position = {};                       // the same
    const SiteSecrets* secrets = nullptr;
};

// A text that `fails` has no number that changes by itself, as a change of it wakes the charm.
api::SiteStatus describe(const Picture& picture);
// Why a switchover cannot begin now. Empty: it can.
std::string switchover_obstacle(const Picture& picture);

}  // namespace pgherd::site
