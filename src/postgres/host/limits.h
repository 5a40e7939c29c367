// The resources that this member really has: its volumes, its share of the CPUs and the memory, and /dev/shm.
//
// In a container the machine's totals are misleading, so defaults are derived from these functions only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/base/result.h"

namespace pgherd::postgres {

struct VolumeSpace {
    std::int64_t size = 0;    // bytes
    std::int64_t free = 0;    // bytes that an unprivileged user can write
    std::int64_t inodes = 0;  // 0: the file system has no fixed number
    std::int64_t free_inodes = 0;
    bool read_only = false;
};
// The volume that contains `path`. Blocks if the volume hangs.
Result<VolumeSpace> volume_space(const std::string& path);
// The size in bytes of the volume that contains pg_wal; 0 if it is unknown.
std::int64_t wal_volume_size(const std::string& data_dir);
// The size of /dev/shm in bytes; 0 if it is unknown or unlimited.
std::int64_t shared_memory_size();

struct CgroupLimits {
    std::optional<int> cores;            // the CPU quota, rounded up
    std::optional<std::int64_t> memory;  // bytes
};
// The tightest limits of a process's cgroup and its ancestors, in cgroup v1 and v2. `membership` is the text
// of /proc/PID/cgroup, and `root` is where the hierarchies are mounted.
CgroupLimits read_cgroup_limits(const std::string& membership, const std::string& root);

// The number of cores that this process can keep busy, given its CPU affinity and its quota. At least 1.
int usable_cores();
// The machine's memory or the cgroup's limit, whichever is less, in bytes.
std::int64_t usable_memory();

}  // namespace pgherd::postgres
