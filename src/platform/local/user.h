// Who the cluster runs as: this user, or, for root, the user `postgres`, because PostgreSQL refuses to run as
// root and nothing else of a local cluster needs to.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "lib/base/result.h"

namespace pgherd::local {

struct User {
    bool change = false;  // this process is root and the user is another one
    uid_t uid = 0;
    gid_t gid = 0;
    std::vector<gid_t> groups;
    std::string name;
    std::string home;  // empty = none that is known
};

Result<User> cluster_user();
// The owner of the path if this process is root, otherwise this process's user.
Result<User> owner_of(const std::filesystem::path& path);

// A descriptor for reading this program's file. It stays usable after `become`, even if the user may not open
// the file.
int own_executable();

// Makes this process the user's, for good, with the user's home, where libpq looks for certificates. Does
// nothing if it is already.
Status become(const User& user);
// While it lives, this process acts as the user. Single-threaded programs only.
class ActingAs {
  public:
    explicit ActingAs(const User& user);
    ~ActingAs();
    ActingAs(const ActingAs&) = delete;
    ActingAs& operator=(const ActingAs&) = delete;

  private:
    bool changed_;
    std::vector<gid_t> groups_;
};

// The first directory on the way to `path`, `path` included, that the user cannot enter. Directories that do
// not exist do not count.
std::optional<std::filesystem::path> unreachable_part(const User& user, const std::filesystem::path& path);

}  // namespace pgherd::local
