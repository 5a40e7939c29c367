#include "cluster/store_sqlite/as_owner.h"

#include <filesystem>
#include <optional>
#include <thread>

#include <fcntl.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

namespace pgherd::sqlite {

Status as_owner_of(const std::string& path, const std::function<Status()>& work) {
    struct stat file{};
    if (::geteuid() != 0 || ::stat(path.c_str(), &file) != 0 || file.st_uid == 0) return work();
    const auto directory = std::filesystem::path(path).replace_filename(".");
    std::optional<Status> done;
    // In a thread of its own, because setfsuid() also clears the calling thread's parent-death signal.
    std::thread([&] {
        ::setfsgid(file.st_gid);
        ::setfsuid(file.st_uid);
        if (::faccessat(AT_FDCWD, directory.c_str(), W_OK | X_OK, AT_EACCESS) == 0) done = work();
    }).join();
    return done ? *done : work();
}

}  // namespace pgherd::sqlite
