// For a process that keeps many connections open.
#pragma once

#include <cstddef>
#include <optional>

#include <sys/resource.h>

namespace pgherd {

// Raises the limit on open files as far as is allowed, and returns it.
inline std::optional<std::size_t> raise_descriptor_limit() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return std::nullopt;
    const rlimit raised{limit.rlim_max, limit.rlim_max};
    return ::setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

}  // namespace pgherd
