// Whole files and directories: read, replaced in one step, and removed. Nothing here throws, and only "no
// such file" counts as absent.
//
// A file that is replaced is the old one or the new one at every moment, also after a power failure, and is
// never readable to more people than its mode allows. For shells, adapters and the reader of configurations:
// the modules that are pure do not include it (tools/tidy).
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "lib/base/result.h"

namespace pgherd {

inline constexpr std::size_t kMaxFileSize = 64 * 1024 * 1024;
// Ends the name of a file while it is being written. The next writer removes what a crash has left.
inline constexpr std::string_view kUnfinished = ".pgherd-new";

// `what` says in an error which file it is: "cannot read password file /x: No such file or directory". Codes:
// not_found, denied, invalid (a directory, or more than `limit` bytes), failed.
Result<std::string> read_file(const std::string& path, std::string_view what = {},
                              std::size_t limit = kMaxFileSize);

// Returns nothing if there is no such file.
Result<std::optional<std::string>> read_if_there(const std::string& path);
// Fails if the answer is not known now (permissions, memory, I/O).
Result<bool> is_there(const std::string& path);
// The names of the entries, in no order. A directory that does not exist has none.
Result<std::vector<std::string>> names_in(const std::string& directory);

// Another text when one of the files was changed, replaced, made or removed.
std::string file_stamp(std::span<const std::string> paths);

struct Ownership {
    uid_t user = 0;
    gid_t group = 0;
};

// Whether a new file must outlive a power failure. `later`: the disk gets it in the kernel's own time, and
// after a power failure the file may have its former content or none. A busy disk can take a second for
// `now`.
enum class Sync { now, later };

// Writes a temporary file beside the target, readable by this user alone until it is whole, syncs it, renames
// it, and syncs the directory. When that fails, the temporary file is gone. Only one writer at a time may do
// this.
Status write_file_atomically(const std::string& path, std::string_view content, mode_t mode = 0600,
                             std::optional<Ownership> owner = std::nullopt, Sync sync = Sync::now);

// Removes a file, or a directory with all its contents. One that does not exist is no error.
Status remove_tree(const std::string& path);
// `failure` begins the error message.
Status rename_file(const std::string& from, const std::string& to, std::string_view failure);

// fsync of the directory that holds `path`, so that a rename in it survives a power failure.
Status sync_parent(const std::string& path);

// Writes all bytes. When it gives false, errno says why, and a part may have been written.
bool write_all(int descriptor, std::string_view bytes);

}  // namespace pgherd
