#include "postgres/host/limits.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <vector>

#include <fmt/format.h>
#include <sched.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::postgres {
namespace {

// The word with this index in a cgroup file. "max" and -1 mean that there is no limit.
std::optional<std::int64_t> cgroup_number(const std::filesystem::path& file, std::size_t index = 0) {
    const std::vector<std::string> words = split(trim(read_file(file).value_or("")), ' ');
    const std::int64_t number = index < words.size() ? parse_int(words[index]).value_or(0) : 0;
    return number > 0 ? std::optional(number) : std::nullopt;
}

void apply_cgroup(const std::filesystem::path& group, CgroupLimits& limits) {
    const auto apply_quota = [&](std::optional<std::int64_t> quota, std::optional<std::int64_t> period) {
        if (!quota || !period) return;
        const auto cores = static_cast<int>((*quota + *period - 1) / *period);
        limits.cores = std::min(cores, limits.cores.value_or(cores));
    };
    apply_quota(cgroup_number(group / "cpu.max"), cgroup_number(group / "cpu.max", 1));
    apply_quota(cgroup_number(group / "cpu.cfs_quota_us"), cgroup_number(group / "cpu.cfs_period_us"));
    for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"})
        if (const auto bytes = cgroup_number(group / file))
            limits.memory = std::min(*bytes, limits.memory.value_or(*bytes));
}

CgroupLimits own_cgroup_limits() {
    return read_cgroup_limits(read_file("/proc/self/cgroup").value_or("0::/"), "/sys/fs/cgroup");
}

}  // namespace

Result<VolumeSpace> volume_space(const std::string& path) {
    struct statvfs volume{};
    if (::statvfs(path.c_str(), &volume) != 0)
        return fail(fmt::format("cannot stat {}: {}", path, std::strerror(errno)));
    const auto block = static_cast<std::int64_t>(volume.f_frsize);
    // Some network file systems report -1 for a count that they do not keep.
    const auto inodes = static_cast<std::int64_t>(volume.f_files);
    const auto free_inodes = static_cast<std::int64_t>(volume.f_favail);
    const bool counts_inodes = inodes > 0 && free_inodes >= 0;
    return VolumeSpace{.size = static_cast<std::int64_t>(volume.f_blocks) * block,
                       .free = static_cast<std::int64_t>(volume.f_bavail) * block,
                       .inodes = counts_inodes ? inodes : 0,
                       .free_inodes = counts_inodes ? free_inodes : 0,
                       .read_only = (volume.f_flag & ST_RDONLY) != 0};
}

std::int64_t wal_volume_size(const std::string& data_dir) {
    return volume_space(data_dir + "/pg_wal").value_or(VolumeSpace{}).size;
}

std::int64_t shared_memory_size() {
    return volume_space("/dev/shm").value_or(VolumeSpace{}).size;
}

// A container may have its own cgroup mounted as the root while the path still names the host's. Its limits
// are then found at the top of the hierarchy.
CgroupLimits read_cgroup_limits(const std::string& membership, const std::string& root) {
    CgroupLimits limits;
    for (const std::string& line : split(membership, '\n')) {
        // "ID:CONTROLLERS:PATH", without controllers in cgroup v2
        const std::size_t first = line.find(':'), second = line.find(':', first + 1);
        if (second == std::string::npos) continue;
        std::filesystem::path group =
            std::filesystem::path(root) / line.substr(first + 1, second - first - 1);
        apply_cgroup(group, limits);
        for (const std::string& name : split(line.substr(second + 1), '/')) {
            if (name == "..") break;
            if (!name.empty()) apply_cgroup(group /= name, limits);
        }
    }
    return limits;
}

int usable_cores() {
    cpu_set_t allowed{};
    const int cores = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                          ? CPU_COUNT(&allowed)
                          : static_cast<int>(::sysconf(_SC_NPROCESSORS_ONLN));
    return std::max(1, std::min(cores, own_cgroup_limits().cores.value_or(cores)));
}

std::int64_t usable_memory() {
    const std::int64_t machine = std::int64_t{::sysconf(_SC_PHYS_PAGES)} * ::sysconf(_SC_PAGESIZE);
    return std::min(machine, own_cgroup_limits().memory.value_or(machine));
}

}  // namespace pgherd::postgres
