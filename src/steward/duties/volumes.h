// The volumes that PostgreSQL writes to, and the reserve on one of them. All of these block, for as long as
// the disk does.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <sys/types.h>

#include "lib/base/result.h"
#include "postgres/host/identity.h"
#include "steward/policy/disk.h"

namespace pgherd::steward {

// A directory that PostgreSQL writes to.
struct WrittenDirectory {
    std::string path;
    std::size_t volume = 0;  // index in VolumesSeen::volumes
};

struct VolumesSeen {
    std::vector<care::Volume> volumes;  // the first one has the data directory
    std::vector<dev_t> devices;         // of the same volumes
    std::int64_t reserve = 0;           // size of the reserve's file; 0 = there is none
    bool reserve_fits = false;          // its directory is on the first volume
    // The rest is about a complete data directory, except for `copies`.
    std::vector<WrittenDirectory> directories;
    std::vector<std::string> missing;  // a sentence about each link that leads nowhere
    std::vector<std::string> copies;   // old data directories that take up space
    care::LocalServer server = care::LocalServer::down;
};
// `reserve`: path of the file. Its directory is made if it is missing. Before there is a data directory, the
// one that it will be in counts.
Result<VolumesSeen> look_at_volumes(const std::string& data_dir, const std::string& reserve);

// Whether PostgreSQL's user can create, write and flush a file in this directory, and has write permission
// for the subdirectories in which PostgreSQL creates files. The probe has no name, so no backup or clone
// meets it. A file system without O_TMPFILE is only checked for permissions.
Status probe_writes(const postgres::Identity& identity, const std::string& directory);

// Afterwards the file has that size, and all of it is on the disk. If that fails there is no file.
Status make_reserve(const std::string& path, std::int64_t size);
Status give_back_reserve(const std::string& path);

}  // namespace pgherd::steward
