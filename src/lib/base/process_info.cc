#include "lib/base/process_info.h"

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>

#include <dirent.h>
#include <fmt/format.h>
#include <sys/prctl.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr unsigned kExiting = 0x4;  // PF_EXITING, in the kernel's flags of a process

Result<std::string> read_process_file(pid_t pid, std::string_view name) {
    return read_file(fmt::format("/proc/{}/{}", pid, name));
}

}  // namespace

std::optional<ProcessInfo> process_info(pid_t pid) {
    const std::string text = read_file(fmt::format("/proc/{}/stat", pid)).value_or("");
    const auto name_end = text.rfind(')');  // the name may hold anything, also a ')'
    if (name_end == std::string::npos) return std::nullopt;
    ProcessInfo info{.pid = pid};
    unsigned flags = 0;
    unsigned long long start = 0;
    const int fields =
        std::sscanf(text.c_str() + name_end + 1,
                    " %c %d %d %d %*d %*d %u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d %llu",
                    &info.state, &info.parent, &info.group, &info.session, &flags, &start);
    info.exiting = (flags & kExiting) != 0;
    info.start = start;
    if (fields != 6) return std::nullopt;
    return info;
}

bool is_exiting_or_gone(pid_t pid) {
    if (const auto info = process_info(pid)) return info->exiting;
    return ::kill(pid, 0) != 0 && errno == ESRCH;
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

std::string process_title(pid_t pid) {
    return read_process_file(pid, "cmdline").value_or("");
}

std::vector<std::string> process_arguments(pid_t pid) {
    std::vector<std::string> words = split(process_title(pid), '\0');
    words.pop_back();  // what follows the last NUL
    return words;
}

std::optional<std::string> process_name(pid_t pid) {
    const auto name = read_process_file(pid, "comm");
    if (!name) return std::nullopt;
    return std::string(trim(*name));
}

Result<std::vector<std::string>> process_environment(pid_t pid) {
    PGHERD_TRY(const std::string text, read_process_file(pid, "environ"));
    std::vector<std::string> variables = split(text, '\0');
    std::erase(variables, "");
    return variables;
}

std::string process_run_time(pid_t pid) {
    return read_process_file(pid, "schedstat").value_or("");
}

std::optional<ProcessStatus> process_status(pid_t pid) {
    const auto text = read_process_file(pid, "status");
    if (!text) return std::nullopt;
    ProcessStatus status;
    for (const std::string& line : split(*text, '\n')) {
        const auto colon = line.find(':');
        if (colon == std::string::npos) continue;
        const std::string name = line.substr(0, colon), value(trim(line.substr(colon + 1)));
        const auto number = [&](int base) { return std::strtoull(value.c_str(), nullptr, base); };
        if (name == "State" && !value.empty()) status.state = value.front();
        if (name == "Uid") status.real_user = static_cast<uid_t>(number(10));
        if (name == "SigPnd" || name == "ShdPnd") status.pending_signals |= number(16);
        if (name == "SigCgt") status.caught_signals = number(16);
    }
    return status;
}

void name_process(std::string_view role) {
    ::prctl(PR_SET_NAME, fmt::format("pgherd-{}", role).c_str());
}

}  // namespace pgherd
