#include "lib/base/priority.h"

#include <algorithm>
#include <cstdint>

#include "lib/base/environment.h"
#include "lib/base/text.h"

namespace pgherd {

int nice_increment() {
    const std::int64_t increment = parse_int(current_environment()[kNiceVariable]).value_or(0);
    return static_cast<int>(std::clamp<std::int64_t>(increment, 0, kLargestNice));
}

}  // namespace pgherd
