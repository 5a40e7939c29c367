// Tells an empty directory from a volume that is not mounted.
//
// After a reboot the two look the same, and a new cluster or a clone would be written to the underlying file
// system. A mount is expected if /etc/fstab lists it, or if pgherd has seen it: the file
// "<mount point>.pgherd-volume" records that outside the volume.
#pragma once

#include <string>

#include "lib/base/result.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

// The texts of /etc/fstab and /proc/self/mounts.
struct MountTables {
    std::string configured;
    std::string mounted;
};
MountTables read_mount_tables();

// Fails if the absolute `path` is on or below an expected mount point where nothing is mounted.
Status check_mounted(const std::string& path, const MountTables& tables = read_mount_tables());

// Records whether `directory`, which is known to have the right contents, is a mount point. Nothing is
// recorded unless the directory above it belongs to PostgreSQL's user.
Status record_mount(const Identity& identity, const std::string& directory,
                    const MountTables& tables = read_mount_tables());

}  // namespace pgherd::postgres
