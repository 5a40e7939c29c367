#include "platform/container/own_user.h"

#include <filesystem>
#include <string>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/process/users.h"

namespace pgherd::container {

Status name_own_user() {
    std::error_code no_link;
    const std::string file = std::filesystem::read_symlink("/var/lib/extrausers/passwd", no_link);
    if (no_link) return {};
    const uid_t id = ::geteuid();
    // CRI-O adds an entry with the number for a name, which psql would take for the name of a role.
    if (const auto known = find_user(id); known && known->name != std::to_string(id)) return {};
    // The library passes over entries with a user or group below 500, so the group is the image's own.
    PGHERD_CHECK(write_file_atomically(
        file, fmt::format("postgres:x:{}:999:PostgreSQL:/var/lib/postgresql:/bin/bash\n", id), 0644));
    if (find_user(id)) return {};
    return fail(
        fmt::format("user ID {} has no name, which PostgreSQL requires; use an ID of 500 or higher", id));
}

}  // namespace pgherd::container
