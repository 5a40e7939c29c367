// A call that waits for its answer. The first answer counts, which may be that the deadline has passed.
#pragma once

#include <utility>

#include "lib/ports/clock.h"

namespace pgherd {

template <class T>
struct Pending {
    Done<T> done;
    Timer deadline;

    void answer(Result<T> result) {
        deadline.reset();
        if (auto function = std::exchange(done, nullptr)) function(std::move(result));
    }
};

}  // namespace pgherd
