// The user that PostgreSQL runs as. An agent that is root gives PostgreSQL and its files to another user, as
// the server refuses to run as root. Any other agent runs it as itself.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sys/types.h>

#include "lib/base/files.h"
#include "lib/base/result.h"

namespace pgherd::postgres {

struct Identity {
    bool change = false;  // this process is root, and PostgreSQL is not
    uid_t uid = 0;
    gid_t gid = 0;
    std::vector<gid_t> groups;
    std::string user;
    std::string home;
};

// An empty `run_as` means "postgres". It has no effect if this process is not root.
Result<Identity> find_identity(const std::string& run_as);
// Whether owner, group and mode of the directory let this user create files in it.
bool may_write(const Identity& identity, const std::string& directory);

bool may_enter(const Identity& identity, const std::string& directory);

// Creates the directory and its missing parents, all owned by the user.
Status make_directory(const Identity& identity, const std::string& path, mode_t mode = 0700);
// Replaces a file in one step (temporary file, fsync, rename). It belongs to the user. Does nothing if the
// file has that content already.
Status write_file(const Identity& identity, const std::string& path, std::string_view content,
                  mode_t mode = 0600, Sync sync = Sync::now);
// False also if the answer is not known, so decisions about data use `is_there`.
bool exists(const std::string& path);
Status remove_file(const std::string& path);  // absent = done

// The file of this path is removed at the end of the scope.
class TemporaryFile {
  public:
    explicit TemporaryFile(std::string path) : path_(std::move(path)) {}
    ~TemporaryFile() { static_cast<void>(remove_file(path_)); }
    TemporaryFile(const TemporaryFile&) = delete;
    TemporaryFile& operator=(const TemporaryFile&) = delete;
    const std::string& path() const { return path_; }

  private:
    std::string path_;
};

}  // namespace pgherd::postgres
