// What a failover to a replica site may lose, as its status, `ctl` and the charm tell it.
#pragma once

#include <string>

#include <fmt/format.h>

#include "cluster/api/site_status.h"

namespace pgherd::api {

inline std::string possible_loss(const SiteStatus& status) {
    if (!status.silent_seconds)
        return fmt::format(
            "It is unknown how many commits may be lost, as {} has not been heard since this site's leader "
            "started.",
            status.other);
    return fmt::format("Commits of the last {} s may be lost.", status.lag_seconds + 1);
}

}  // namespace pgherd::api
