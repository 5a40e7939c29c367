// The list of members, as `list` and `topology` show it, with the columns and rules of patronictl 4.1.
#pragma once

#include <string>

#include "cli/ctl/table.h"
#include "cluster/model/cluster.h"

namespace pgherd::ctl {

struct ListOptions {
    Format format = Format::pretty;
    bool extended = false;   // the builds, and restarts and tags even if nobody has any
    bool timestamp = false;  // the time in front
};

// Ends with a newline. A lag is the distance between the position that a member has published and the
// leader's in the record `status`, as in patronictl.
std::string render_list(const ClusterView& view, const std::string& scope, const ListOptions& options,
                        WallTime now);

}  // namespace pgherd::ctl
