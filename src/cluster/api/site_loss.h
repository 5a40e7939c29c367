// What a change of sites may lose, as its status, `ctl` and the charm tell it.
#pragma once

#include <string>

#include <fmt/format.h>

#include "cluster/api/site_status.h"
#include "lib/base/text.h"

namespace pgherd::api {

inline std::string possible_loss(const SiteStatus& status) {
    if (!status.silent_seconds)
        return fmt::format(
            "It is unknown how many commits may be lost, as {} has not been heard since this site's leader "
            "started.",
            status.other);
    if (status.is_from_version_0_3())
        return fmt::format("Commits of at least the last {} s may be lost.", status.lag_seconds + 1);
    if (status.diverged)
        return fmt::format(
            "This site has not followed a restore, an upgrade or a failover at {}. A failover undoes that, "
            "and loses all commits since.",
            status.other);
    if (!status.loss_seconds)
        return fmt::format(
            "It is unknown how many commits may be lost, as this site has not caught up with {} yet.",
            status.other);
    return fmt::format("Commits of the last {} s may be lost.", *status.loss_seconds);
}

// Empty if there are none.
inline std::string slots_left_behind(const SiteStatus& status) {
    if (status.logical_slots.empty()) return {};
    return fmt::format("a change of sites loses the logical replication slot{} {}",
                       status.logical_slots.size() > 1 ? "s" : "", join(status.logical_slots, ", "));
}

}  // namespace pgherd::api
