// `site.link_file` takes effect only when a cluster is created. In any other cluster, a member that is added
// later would log in with the other site's passwords.
#pragma once

#include "cluster/spec/care.h"
#include "lib/base/result.h"

namespace pgherd {

// For a cluster that exists. One that has joined another site may be given that site's spec.
inline Status refuse_late_link(const Care& wanted, const Care& live, bool has_other_site) {
    if (wanted.site.link_file.empty() || !live.site.link_file.empty() || has_other_site) return {};
    return fail(ErrorCode::invalid,
                "a link to another site cannot be added to the spec of an existing cluster. Remove it, or "
                "first run `pgherd ctl site join`, which replaces this cluster's data");
}

}  // namespace pgherd
