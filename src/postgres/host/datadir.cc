#include "postgres/host/datadir.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <system_error>

#include <dirent.h>
#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/process_info.h"
#include "lib/base/text.h"
#include "lib/base/time.h"
#include "postgres/backups/line.h"
#include "postgres/backups/wal_file.h"
#include "postgres/host/old_copies.h"
#include "postgres/host/tablespaces.h"

namespace pgherd::postgres {

namespace {

constexpr std::string_view kTablespace = "tablespace ";  // begins a line of the journal

std::unexpected<Error> cannot_read(const std::string& path, int error) {
    return fail(fmt::format("cannot read {}: {}", path, std::strerror(error)));
}

Result<bool> is_empty(const std::string& directory) {
    DIR* handle = ::opendir(directory.c_str());
    if (!handle) return cannot_read(directory, errno);
    bool empty = true;
    errno = 0;
    while (const dirent* entry = ::readdir(handle)) {
        const std::string_view name = entry->d_name;
        // Every new ext4 file system has this directory. It is here when the data directory is a mount point.
        if (name != "." && name != ".." && name != "lost+found") empty = false;
    }
    const int error = errno;
    ::closedir(handle);
    if (error != 0) return cannot_read(directory, error);
    return empty;
}

bool same_file(const std::string& a, const std::string& b) {
    struct stat first{}, second{};
    return ::stat(a.c_str(), &first) == 0 && ::stat(b.c_str(), &second) == 0 &&
           first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

}  // namespace

Result<DataDirectory> examine(const std::string& data_dir) {
    const std::string control_file = data_dir + "/global/pg_control";
    PGHERD_TRY(const bool journal, is_there(journal_path(data_dir)));
    PGHERD_TRY(const bool directory, is_there(data_dir));
    if (!directory) return journal ? DataDirectory::incomplete : DataDirectory::absent;
    PGHERD_TRY(const bool empty, is_empty(data_dir));
    if (journal) return DataDirectory::incomplete;
    if (empty) return DataDirectory::absent;
    PGHERD_TRY(const bool version, is_there(data_dir + "/PG_VERSION"));
    PGHERD_TRY(const bool control, is_there(control_file));
    if (!version || !control) return DataDirectory::foreign;
    if (::access(control_file.c_str(), R_OK) != 0) return cannot_read(control_file, errno);
    return DataDirectory::valid;
}

DataDirectory inspect(const std::string& data_dir) {
    return examine(data_dir).value_or(DataDirectory::unreadable);
}

Result<std::optional<int>> data_version(const std::string& data_dir) {
    PGHERD_TRY(const auto text, read_if_there(data_dir + "/PG_VERSION"));
    const auto number = parse_int(trim(text.value_or("")));
    return number ? std::optional(static_cast<int>(*number)) : std::nullopt;
}

Result<bool> starts_from_backup(const std::string& data_dir) {
    return is_there(data_dir + "/backup_label");
}

std::string journal_path(const std::string& data_dir) {
    return data_dir + ".pgherd";
}

std::string unregistered_path(const std::string& data_dir) {
    return data_dir + ".pgherd-unregistered";
}

std::string restored_path(const std::string& data_dir) {
    return data_dir + ".restored";
}

Result<std::string> keep_former_data(const std::string& data_dir) {
    const auto now = std::chrono::floor<std::chrono::seconds>(wall_now());
    const std::string place = fmt::format("{}{}{:%Y%m%dT%H%M%SZ}", data_dir, kFormer, now);
    PGHERD_CHECK(rename_file(restored_path(data_dir), place,
                             "cannot rename the pre-restore data directory to " + place));
    return place;
}

std::string newest_former_data(const std::string& data_dir) {
    const std::string begin = data_dir + std::string(kFormer);
    std::string newest;
    std::error_code error;
    for (const auto& entry :
         std::filesystem::directory_iterator(std::filesystem::path(data_dir).parent_path(), error))
        if (entry.path().native().starts_with(begin)) newest = std::max(newest, entry.path().native());
    return newest;
}

std::string restored_mark(const std::string& directory) {
    return directory + "/pgherd.restored";
}

Status exchange_directories(const std::string& one, const std::string& other) {
    if (::renameat2(AT_FDCWD, one.c_str(), AT_FDCWD, other.c_str(), RENAME_EXCHANGE) != 0)
        return fail(fmt::format("cannot exchange {} and {}: {}{}", one, other, std::strerror(errno),
                                errno == EBUSY ? " (it is a mount point; use a subdirectory instead)" : ""));
    return sync_parent(one);
}

std::string secret_path(const std::string& data_dir) {
    return data_dir + ".pgherd-secret";
}

Status write_journal(const Identity& identity, const std::string& data_dir, const std::string& operation,
                     const std::vector<std::string>& tablespaces) {
    std::string text = operation + " under way: the data directory is incomplete\n";
    for (const std::string& tablespace : tablespaces) text += fmt::format("{}{}\n", kTablespace, tablespace);
    return write_file(identity, journal_path(data_dir), text);
}

Status clear_journal(const std::string& data_dir) {
    PGHERD_CHECK(remove_file(journal_path(data_dir)));
    return sync_parent(journal_path(data_dir));
}

Result<std::string> interrupted_operation(const std::string& data_dir) {
    PGHERD_TRY(const auto journal, read_if_there(journal_path(data_dir)));
    return journal ? split(*journal, ' ').front() : std::string();
}

namespace {

Status clear_journalled_tablespaces(const std::string& data_dir) {
    PGHERD_TRY(const auto journal, read_if_there(journal_path(data_dir)));
    for (const std::string& line : split(journal.value_or(""), '\n'))
        if (line.starts_with(kTablespace)) PGHERD_CHECK(clear_tablespace(line.substr(kTablespace.size())));
    return {};
}

}  // namespace

Status clear_incomplete(const std::string& data_dir) {
    if (inspect(data_dir) != DataDirectory::incomplete)
        return fail(ErrorCode::conflict,
                    fmt::format("cannot clear {}: it is not an incomplete copy made by pgherd", data_dir));
    PGHERD_CHECK(clear_journalled_tablespaces(data_dir));
    std::error_code error;
    std::filesystem::directory_iterator entry(data_dir, error), end;
    for (; !error && entry != end; entry.increment(error)) {
        if (entry->path().filename() == "lost+found") continue;
        std::error_code failure;
        std::filesystem::remove_all(entry->path(), failure);
        if (failure)
            return fail(fmt::format("cannot clear {}: {}", entry->path().string(), failure.message()));
    }
    if (error && error != std::errc::no_such_file_or_directory)
        return fail(fmt::format("cannot clear {}: {}", data_dir, error.message()));
    return {};
}

namespace {

Status rename_aside(const std::string& data_dir) {
    const std::string aside = old_copy_path(data_dir);
    PGHERD_CHECK(unlink_shared_tablespaces(data_dir));
    PGHERD_CHECK(retire_old_copy(data_dir));
    if (::rename(data_dir.c_str(), aside.c_str()) == 0) return move_tablespaces_aside(aside);
    const int why = errno;
    const bool is_mount_point = why == EBUSY;
    if (is_mount_point && inspect(data_dir) == DataDirectory::incomplete) {
        PGHERD_CHECK(remove_linked_tablespaces(data_dir));
        return clear_incomplete(data_dir);
    }
    return fail(fmt::format("cannot move {} to {}: {}{}", data_dir, aside, std::strerror(why),
                            is_mount_point ? " (it is a mount point; use a subdirectory instead)" : ""));
}

}  // namespace

Status move_aside(const std::string& data_dir) {
    PGHERD_TRY(const bool there, is_there(data_dir));
    PGHERD_TRY(const std::string interrupted, interrupted_operation(data_dir));
    if (there) PGHERD_CHECK(interrupted == "clone" ? clear_incomplete(data_dir) : rename_aside(data_dir));
    PGHERD_CHECK(remove_file(unregistered_path(data_dir)));
    return clear_journal(data_dir);
}

namespace {

std::string lock_path(const std::string& data_dir) {
    return data_dir + "/postmaster.pid";
}

// The lock files beside sockets begin with the same lines.
Result<std::optional<LockFile>> read_lock_lines(const std::string& path) {
    PGHERD_TRY(const auto text, read_if_there(path));
    if (!text) return std::nullopt;
    const auto lines = split(*text, '\n');
    const auto pid = parse_int(trim(lines[0]));
    if (!pid) return std::nullopt;
    // The number of a standalone backend is negative.
    return LockFile{.pid = static_cast<pid_t>(*pid),
                    .data_dir = lines.size() > 1 ? std::string(trim(lines[1])) : std::string(),
                    .status = lines.size() > 7 ? std::string(trim(lines[7])) : std::string()};
}

bool lives(pid_t pid) {
    return ::kill(std::abs(pid), 0) == 0;
}

// A process whose name cannot be read is assumed to be a server. The kernel cuts the exporter's names to
// "prometheus-post" and "postgres_export".
bool is_named_like_a_server(pid_t pid) {
    const std::string name = process_name(pid).value_or("post");
    return name.contains("post") && !name.contains("prometheus") && !name.contains("export");
}

// Without CAP_SYS_PTRACE, as in an ordinary container, root cannot look into the processes of the data's
// owner.
bool may_be_a_hidden_server(pid_t pid, const std::string& data_dir) {
    const auto info = process_info(pid);
    if (::geteuid() != 0 || !info || info->state == 'Z' || !is_named_like_a_server(pid)) return false;
    struct stat process{}, data{};
    return ::stat(fmt::format("/proc/{}", pid).c_str(), &process) == 0 &&
           ::stat(data_dir.c_str(), &data) == 0 && process.st_uid == data.st_uid;
}

// Every server process works in its data directory, also before it has made its lock file.
Result<bool> works_in(pid_t pid, const std::string& data_dir) {
    if (pid <= 1 || !lives(pid)) return false;
    const std::string place = fmt::format("/proc/{}/cwd", pid);
    struct stat its{}, ours{};
    if (::stat(place.c_str(), &its) != 0) {
        if (errno == ENOENT || errno == ESRCH) return false;
        if (errno != EACCES && errno != EPERM) return cannot_read(place, errno);
        if (!may_be_a_hidden_server(pid, data_dir)) return false;
        return fail(
            fmt::format("cannot tell whether process {} is the server of {}: run pgherd as the owner of that "
                        "directory, or with CAP_SYS_PTRACE",
                        pid, data_dir));
    }
    if (::stat(data_dir.c_str(), &ours) != 0) {
        if (errno == ENOENT) return false;
        return cannot_read(data_dir, errno);
    }
    return its.st_dev == ours.st_dev && its.st_ino == ours.st_ino;
}

// True also if it cannot be told. The shell of an administrator who looks into the directory is no server.
bool a_server_may_work_in(const std::string& data_dir) {
    const auto processes = all_processes();
    return processes.empty() || std::ranges::any_of(processes, [&](const ProcessInfo& process) {
               return works_in(process.pid, data_dir).value_or(true) && is_named_like_a_server(process.pid);
           });
}

// True also if it cannot be told.
bool somebody_may_listen(const std::string& socket) {
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    socket.copy(std::begin(address.sun_path), sizeof address.sun_path - 1);
    const Descriptor probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const auto* const generic = static_cast<const sockaddr*>(static_cast<const void*>(&address));
    return ::connect(probe.get(), generic, sizeof address) == 0 || (errno != ECONNREFUSED && errno != ENOENT);
}

// After a power cut a lock file may be empty, cut short, or full of anything.
bool is_damaged(const std::string& path) {
    const auto text = read_file(path);
    if (!text) return false;
    const auto lines = split(*text, '\n');
    return lines.size() < 3 || !parse_int(lines[0]) || !lines[1].starts_with('/') || text->contains('\0');
}

// Gives the process of the lock file. `sign` is -1 for a standalone backend, whose number is negative there.
Result<std::optional<pid_t>> worker(const std::string& data_dir, int sign) {
    PGHERD_TRY(const auto lock, read_lock_file(data_dir));
    if (!lock) return std::nullopt;
    const pid_t pid = sign * lock->pid;
    PGHERD_TRY(const bool works, works_in(pid, data_dir));
    return works ? std::optional(pid) : std::nullopt;
}

}  // namespace

Result<std::optional<LockFile>> read_lock_file(const std::string& data_dir) {
    return read_lock_lines(lock_path(data_dir));
}

Result<std::optional<pid_t>> running_postmaster(const std::string& data_dir) {
    return worker(data_dir, 1);
}

Status check_stopped(const std::string& data_dir) {
    const auto postmaster = running_postmaster(data_dir);
    if (!postmaster)
        return std::unexpected(with_context(postmaster.error(), "cannot tell whether PostgreSQL is running"));
    if (!*postmaster) return {};
    return fail(
        fmt::format("PostgreSQL is still running in {} (PID {}); stop it first", data_dir, **postmaster));
}

Result<std::optional<pid_t>> running_single_user(const std::string& data_dir) {
    return worker(data_dir, -1);
}

Status remove_stale_locks(const std::string& data_dir, const std::vector<std::string>& socket_dirs,
                          std::uint16_t port) {
    // PostgreSQL itself removes a lock file whose process is gone.
    const auto stale = [&](const LockFile& lock) {
        return lives(lock.pid) && !works_in(std::abs(lock.pid), data_dir).value_or(true);
    };
    if (is_damaged(lock_path(data_dir)) && !a_server_may_work_in(data_dir))
        PGHERD_CHECK(remove_file(lock_path(data_dir)));
    PGHERD_TRY(const auto own, read_lock_file(data_dir));
    if (own && stale(*own)) PGHERD_CHECK(remove_file(lock_path(data_dir)));
    for (const std::string& directory : socket_dirs) {
        const std::string socket = fmt::format("{}/.s.PGSQL.{}", directory, port), path = socket + ".lock";
        if (is_damaged(path) && !somebody_may_listen(socket)) PGHERD_CHECK(remove_file(path));
        const auto lock = read_lock_lines(path);  // a file of another user cannot be read: it stays
        if (lock && *lock && same_file((*lock)->data_dir, data_dir) && stale(**lock))
            PGHERD_CHECK(remove_file(path));
    }
    return {};
}

namespace {

constexpr std::string_view kPassedOver = "# pgherd passed over this number\n";

Result<std::vector<Timeline>> history_files(const std::string& data_dir) {
    PGHERD_TRY(const std::vector<std::string> names, names_in_wal(data_dir));
    std::vector<Timeline> found;
    for (const std::string& name : names)
        if (const auto timeline = care::history_timeline(name)) found.push_back(*timeline);
    return found;
}

bool was_passed_over(const std::string& data_dir, Timeline timeline) {
    const auto text = read_file(history_path(data_dir, timeline));
    return text && *text == kPassedOver;
}

}  // namespace

Result<Timeline> newest_timeline(const std::string& data_dir) {
    PGHERD_TRY(const auto found, history_files(data_dir));
    return found.empty() ? Timeline{} : std::ranges::max(found);
}

std::string history_path(const std::string& data_dir, Timeline timeline) {
    return data_dir + "/pg_wal/" + care::history_name(timeline);
}

Status add_to_history(const Identity& identity, const std::string& data_dir, std::string_view comment) {
    PGHERD_TRY(const Timeline newest, newest_timeline(data_dir));
    PGHERD_TRY(const std::string history, read_file(history_path(data_dir, newest)));
    return write_file(identity, history_path(data_dir, newest), history + std::string(comment));
}

Status pass_over_timelines(const Identity& identity, const std::string& data_dir, Timeline current,
                           Timeline wanted) {
    constexpr std::uint32_t kMost = 1000;
    if (wanted.value > current.value + kMost)
        return fail(
            ErrorCode::invalid,
            fmt::format("cannot promote from timeline {} to {}: too many timeline IDs would be skipped",
                        current.value, wanted.value));
    for (std::uint32_t number = current.value + 1; number < wanted.value; ++number) {
        PGHERD_TRY(const bool used, is_there(history_path(data_dir, {number})));
        if (used) continue;
        PGHERD_CHECK(write_file(identity, history_path(data_dir, {number}), kPassedOver));
    }
    return {};
}

Status remove_dangling_timelines(const std::string& data_dir) {
    PGHERD_TRY(auto found, history_files(data_dir));
    std::ranges::sort(found, std::greater{});
    for (const Timeline timeline : found) {
        if (!was_passed_over(data_dir, timeline)) break;
        PGHERD_CHECK(remove_file(history_path(data_dir, timeline)));
    }
    return {};
}

Result<std::vector<std::string>> names_in_wal(const std::string& data_dir) {
    return names_in(data_dir + "/pg_wal");
}

Result<std::vector<HistoryLine>> read_history(const std::string& data_dir, Timeline timeline) {
    if (timeline.value <= 1) return std::vector<HistoryLine>{};
    PGHERD_TRY(const auto text, read_if_there(history_path(data_dir, timeline)));
    return care::parse_history(text.value_or(""));
}

}  // namespace pgherd::postgres
