#include "lib/base/files.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/descriptor.h"

namespace pgherd {

namespace {

constexpr std::size_t kPiece = 8192;

Descriptor open_file(const std::string& path, int flags) {
    int descriptor = 0;
    do descriptor = ::open(path.c_str(), flags | O_CLOEXEC, 0600);
    while (descriptor < 0 && errno == EINTR);
    return Descriptor(descriptor);
}

ErrorCode code_of(int error) {
    switch (error) {
        case ENOENT: return ErrorCode::not_found;
        case EACCES:
        case EPERM: return ErrorCode::denied;
        case EISDIR: return ErrorCode::invalid;
        default: return ErrorCode::failed;
    }
}

std::unexpected<Error> cannot(std::string_view verb, const std::string& path, int error) {
    return fail(code_of(error), fmt::format("cannot {} {}: {}", verb, path, std::strerror(error)));
}

// Gives the error number, or 0. The mode is set last, so that nobody else can open a file that is not
// complete.
int fill(const Descriptor& file, std::string_view content, mode_t mode, const std::optional<Ownership>& owner,
         Sync sync) {
    const bool done = write_all(file.get(), content) &&
                      (!owner || ::fchown(file.get(), owner->user, owner->group) == 0) &&
                      ::fchmod(file.get(), mode) == 0 && (sync == Sync::later || ::fsync(file.get()) == 0);
    return done ? 0 : errno;
}

}  // namespace

Result<std::string> read_file(const std::string& path, std::string_view what, std::size_t limit) {
    const std::string verb = what.empty() ? "read" : fmt::format("read {}", what);
    const Descriptor file = open_file(path, O_RDONLY);
    if (!file) return cannot(verb, path, errno);
    std::string text;
    char piece[kPiece];
    for (;;) {
        const ssize_t got = ::read(file.get(), piece, sizeof piece);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return cannot(verb, path, errno);
        if (got == 0) return text;
        text.append(piece, static_cast<std::size_t>(got));
        if (text.size() > limit)
            return fail(ErrorCode::invalid,
                        fmt::format("cannot {} {}: it is larger than {} bytes", verb, path, limit));
    }
}

Result<std::optional<std::string>> read_if_there(const std::string& path) {
    auto text = read_file(path);
    if (text) return std::optional(std::move(*text));
    if (text.error().code == ErrorCode::not_found) return std::nullopt;
    return std::unexpected(std::move(text).error());
}

Result<bool> is_there(const std::string& path) {
    struct stat info{};
    if (::stat(path.c_str(), &info) == 0) return true;
    if (errno == ENOENT) return false;
    return cannot("examine", path, errno);
}

Result<std::vector<std::string>> names_in(const std::string& directory) {
    std::vector<std::string> names;
    std::error_code error;
    std::filesystem::directory_iterator entry(directory, error), end;
    for (; !error && entry != end; entry.increment(error)) names.push_back(entry->path().filename());
    if (error && error != std::errc::no_such_file_or_directory)
        return fail(fmt::format("cannot read {}: {}", directory, error.message()));
    return names;
}

Status write_file_atomically(const std::string& path, std::string_view content, mode_t mode,
                             std::optional<Ownership> owner, Sync sync) {
    const std::string fresh = path + std::string(kUnfinished);
    ::unlink(fresh.c_str());
    int error = 0;
    {
        const Descriptor file = open_file(fresh, O_WRONLY | O_CREAT | O_EXCL);
        if (!file) return cannot("write", path, errno);
        error = fill(file, content, mode, owner, sync);
    }
    if (error == 0 && ::rename(fresh.c_str(), path.c_str()) != 0) error = errno;
    if (error == 0) return sync == Sync::later ? Status{} : sync_parent(path);
    ::unlink(fresh.c_str());
    return cannot("write", path, error);
}

Status remove_tree(const std::string& path) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    if (error) return fail(fmt::format("cannot remove {}: {}", path, error.message()));
    return {};
}

Status rename_file(const std::string& from, const std::string& to, std::string_view failure) {
    std::error_code error;
    std::filesystem::rename(from, to, error);
    if (error) return fail(fmt::format("{}: {}", failure, error.message()));
    return {};
}

Status sync_parent(const std::string& path) {
    const std::size_t slash = path.rfind('/');
    const std::string parent = slash == std::string::npos ? "." : path.substr(0, slash == 0 ? 1 : slash);
    const Descriptor directory = open_file(parent, O_RDONLY | O_DIRECTORY);
    if (!directory) return cannot("open", parent, errno);
    // Some file systems cannot sync a directory and report EINVAL.
    if (::fsync(directory.get()) != 0 && errno != EINVAL) return cannot("sync", parent, errno);
    return {};
}

std::string file_stamp(std::span<const std::string> paths) {
    std::string stamp;
    for (const std::string& path : paths) {
        struct stat file{};
        if (!path.empty() && ::stat(path.c_str(), &file) == 0)
            stamp += fmt::format("{}:{}:{}:{}.{}", file.st_dev, file.st_ino, file.st_size,
                                 file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
        stamp += ";";
    }
    return stamp;
}

bool write_all(int descriptor, std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return false;
        bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return true;
}

}  // namespace pgherd
