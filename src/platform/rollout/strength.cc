#include "platform/rollout/strength.h"

#include <cstdint>

namespace pgherd::rollout {

bool is_well(const MemberSeen& member) {
    constexpr std::int64_t kSmallLag = std::int64_t{16} << 20;  // bytes
    if (!member.leads()) return member.state == "streaming" && member.lag.value_or(kSmallLag) < kSmallLag;
    // In place of "running", the leader of a standby cluster shows how it gets WAL.
    return member.state == "running" || member.state == "streaming" || member.state == "in archive recovery";
}

}  // namespace pgherd::rollout
