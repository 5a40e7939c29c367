// A member whose check `integrity` fails, as the other members and the tools see it.
//
// Its agent publishes a tag, which every list of members shows. The tag forbids nothing: such a member is
// passed over only where another one can do the job.
#pragma once

#include <string_view>

#include "cluster/model/member.h"

namespace pgherd {

inline constexpr std::string_view kDamagedTag = "damaged";

inline bool is_damaged(const Tags& tags) {
    const Json* value = tags.all.if_contains(kDamagedTag);
    return value && *value == true;
}

}  // namespace pgherd
