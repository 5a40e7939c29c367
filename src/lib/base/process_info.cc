#include "lib/base/process_info.h"

#include <cstdio>
#include <cstdlib>
#include <string>

#include <dirent.h>
#include <fmt/format.h>
#include <sys/prctl.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd {

std::optional<ProcessInfo> process_info(pid_t pid) {
    const std::string text = read_file(fmt::format("/proc/{}/stat", pid)).value_or("");
    const auto name_end = text.rfind(')');  // the name may hold anything, also a ')'
    if (name_end == std::string::npos) return std::nullopt;
    ProcessInfo info{.pid = pid};
    unsigned long long start = 0;
    const int fields =
        std::sscanf(text.c_str() + name_end + 1,
                    " %c %d %d %d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d %llu",
                    &info.state, &info.parent, &info.group, &info.session, &start);
    info.start = start;
    if (fields != 5) return std::nullopt;
    return info;
}

std::vector<ProcessInfo> all_processes() {
    std::vector<ProcessInfo> found;
    DIR* directory = ::opendir("/proc");
    if (!directory) return found;
    while (const dirent* entry = ::readdir(directory)) {
        if (entry->d_name[0] < '1' || entry->d_name[0] > '9') continue;
        if (const auto info = process_info(std::atoi(entry->d_name))) found.push_back(*info);
    }
    ::closedir(directory);
    return found;
}

std::vector<ProcessInfo> own_children() {
    const auto list = read_file("/proc/thread-self/children");
    if (!list) return all_processes();
    std::vector<ProcessInfo> found;
    for (const std::string& number : split(*list, ' '))
        if (const auto info = process_info(std::atoi(number.c_str()))) found.push_back(*info);
    return found;
}

void name_process(std::string_view role) {
    ::prctl(PR_SET_NAME, fmt::format("pgherd-{}", role).c_str());
}

}  // namespace pgherd
