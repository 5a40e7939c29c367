#include "postgres/sql/server_end.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>

#include "lib/base/files.h"
#include "lib/base/process_info.h"

namespace pgherd::sql {
namespace {

namespace fs = std::filesystem;

struct PipeEnd {
    std::string pipe;  // "pipe:[4711]"
    std::string path;
    bool writes = false;
};

// "flags:\t0100001": octal, as open() takes them.
bool opened_for_writing(pid_t process, const std::string& descriptor) {
    const std::string text = read_file(fmt::format("/proc/{}/fdinfo/{}", process, descriptor)).value_or("");
    const auto flags = text.find("flags:");
    return flags != std::string::npos &&
           (std::strtol(text.c_str() + flags + 6, nullptr, 8) & O_ACCMODE) != O_RDONLY;
}

std::vector<PipeEnd> pipes(pid_t process) {
    std::vector<PipeEnd> found;
    std::error_code error;
    fs::directory_iterator entry(fmt::format("/proc/{}/fd", process), error);
    for (; !error && entry != fs::directory_iterator(); entry.increment(error)) {
        std::error_code gone;
        const std::string target = fs::read_symlink(entry->path(), gone).string();
        if (target.starts_with("pipe:"))
            found.push_back(
                {target, entry->path(), opened_for_writing(process, entry->path().filename().string())});
    }
    return found;
}

bool has_end(const std::vector<PipeEnd>& ends, const std::string& pipe, bool writes) {
    return std::ranges::any_of(ends,
                               [&](const PipeEnd& end) { return end.pipe == pipe && end.writes == writes; });
}

}  // namespace

// A session writes to the pipe of the server's log, and nobody but itself has both ends of its own ones.
ServerEnds open_server_ends(pid_t session) {
    ServerEnds ends;
    const auto info = process_info(session);
    if (!info) return ends;
    const std::vector<PipeEnd> own = pipes(session), of_first = pipes(info->parent);
    for (const PipeEnd& end : own) {
        if (end.writes || has_end(own, end.pipe, true)) continue;
        Descriptor* found = has_end(of_first, end.pipe, true)    ? &ends.postmaster
                            : has_end(of_first, end.pipe, false) ? &ends.guard
                                                                 : nullptr;
        if (found) found->reset(::open(end.path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    }
    return ends;
}

}  // namespace pgherd::sql
