#include "lib/base/priority.h"

#include <fmt/format.h>

#include "lib/base/environment.h"
#include "lib/base/text.h"

namespace pgherd {

Result<int> nice_increment() {
    constexpr int kLargest = 19;
    const std::string text = current_environment()[kNiceVariable];
    if (text.empty()) return 0;
    const auto increment = parse_int(text);
    if (!increment || *increment < 0 || *increment > kLargest)
        return fail(ErrorCode::invalid,
                    fmt::format("{}: expected 0 to {}, got \"{}\"", kNiceVariable, kLargest, text));
    return static_cast<int>(*increment);
}

}  // namespace pgherd
