// A member with recovery_min_apply_delay, as the other members and the tools see it.
//
// Its agent publishes the setting as a tag of that name, which every list of members shows.
#pragma once

#include <string>
#include <string_view>

#include "cluster/model/member.h"

namespace pgherd {

inline constexpr std::string_view kApplyDelay = "recovery_min_apply_delay";

// As PostgreSQL reads the setting: a bare number is milliseconds. Zero if it is empty or invalid.
Duration parse_apply_delay(std::string_view setting);

Duration apply_delay(const Tags& tags);
inline bool is_delayed(const Tags& tags) {
    return apply_delay(tags) > Duration::zero();
}

// PostgreSQL connects to its upstream only when it has replayed all local WAL. So after a restart or a change
// of the primary, a delayed standby does not stream for as long as its delay.
bool waits_out_delay(const Member& member);
void note_waiting_out_delay(Member& member);

}  // namespace pgherd
