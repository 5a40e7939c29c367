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
    return fmt::format("Commits of the last {} s may be lost.", status.lag_seconds + 1);
}

// Empty if there are none.
inline std::string slots_left_behind(const SiteStatus& status) {
    if (status.logical_slots.empty()) return {};
    return fmt::format("a change of sites loses the logical replication slot{} {}",
                       status.logical_slots.size() > 1 ? "s" : "", join(status.logical_slots, ", "));
}

}  // namespace pgherd::api
