#include "cluster/model/apply_delay.h"

#include <algorithm>

#include "lib/base/text.h"
#include "lib/json/fields.h"

namespace pgherd {
namespace {

constexpr std::string_view kWaitsOutDelay = "waits_out_delay";

}  // namespace

Duration parse_apply_delay(std::string_view setting) {
    std::string text(trim(setting));
    if (text.empty()) return {};
    if (text.back() >= '0' && text.back() <= '9') text += "ms";
    return std::max(parse_duration(text).value_or(Duration{}), Duration{});
}

Duration apply_delay(const Tags& tags) {
    return parse_apply_delay(text_in(tags.all, kApplyDelay));
}

bool waits_out_delay(const Member& member) {
    return flag_in(member.unknown, kWaitsOutDelay);
}

void note_waiting_out_delay(Member& member) {
    member.unknown[kWaitsOutDelay] = true;
}

}  // namespace pgherd
