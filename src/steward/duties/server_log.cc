#include "steward/duties/server_log.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "lib/base/files.h"
#include "lib/base/text.h"

namespace pgherd::steward {
namespace {

namespace fs = std::filesystem;
using care::ServerLogFile;

constexpr std::size_t kMostBytes = 1024 * 1024;  // read at once; a longer event is cut
constexpr std::size_t kHead = 64;                // enough for a time and a process

std::uint64_t size_of(const Descriptor& file) {
    struct stat status{};
    return ::fstat(file.get(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
}

bool is_same_file(const Descriptor& file, const std::string& path) {
    struct stat here{}, there{};
    return ::fstat(file.get(), &here) == 0 && ::stat(path.c_str(), &there) == 0 &&
           here.st_ino == there.st_ino;
}

std::string read_at(const Descriptor& file, std::uint64_t offset, std::size_t most) {
    const std::uint64_t size = size_of(file);
    std::string bytes(std::min<std::uint64_t>(most, size - std::min(size, offset)), '\0');
    const ssize_t got = ::pread(file.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    bytes.resize(got > 0 ? static_cast<std::size_t>(got) : 0);
    return bytes;
}

// The part of a name that all files of a rotation have: up to where their dates begin to differ.
std::string common_beginning(const std::string& a, const std::string& b) {
    std::size_t same = std::ranges::mismatch(a, b).in1 - a.begin();
    while (same > 0 && std::isalnum(static_cast<unsigned char>(a[same - 1])) != 0) --same;
    return a.substr(0, same);
}

// The file that PostgreSQL began after `from`. There are some between that one and the current one when
// nobody has read for a while.
ServerLogFile next_file(const ServerLogFile& from, const ServerLogFile& current) {
    const fs::path old = from.path;
    if (old.parent_path() != fs::path(current.path).parent_path() || from.form != current.form)
        return current;
    const std::string beginning = common_beginning(old.filename(), fs::path(current.path).filename());
    std::error_code error;
    const auto ended = fs::last_write_time(old, error);
    if (error) return current;
    ServerLogFile next = current;
    auto earliest = fs::file_time_type::max();
    for (fs::directory_iterator entry(old.parent_path(), error), end; !error && entry != end;
         entry.increment(error)) {
        const fs::path& path = entry->path();
        if (path.extension() != old.extension() || !path.filename().string().starts_with(beginning)) continue;
        std::error_code gone;
        const auto written = entry->last_write_time(gone);
        if (gone || written <= ended || written >= earliest) continue;
        earliest = written;
        next.path = path;
    }
    return next;
}

// When the server was started that runs now: the third line of its lock file.
std::optional<WallTime> server_start(const std::string& data_dir) {
    const std::vector<std::string> lines = split(read_file(data_dir + "/postmaster.pid").value_or(""), '\n');
    const auto seconds = lines.size() > 2 ? parse_int(lines[2]) : parse_int("");
    return seconds ? std::optional(WallTime(std::chrono::seconds(*seconds))) : std::nullopt;
}

}  // namespace

Result<ServerLogReader::Progress> ServerLogReader::read(const Take& take) {
    std::optional<ServerLogFile> current = choice_(read_file(data_dir_ + "/current_logfiles").value_or(""));
    if (current) current->path = fs::path(data_dir_) / current->path;
    if (!std::exchange(resumed_, true)) resume();
    if (!file_) {
        if (!current) return Progress{};
        PGHERD_CHECK(begin_at_end(*current));
    }
    PGHERD_TRY(Progress progress, hand_over(take));
    // PostgreSQL writes no more into a file after it has named another one, and that was read first.
    if (!progress.more && !progress.blocked && current) {
        const bool rotated = *current != place_.file;
        if (rotated) PGHERD_CHECK(begin(next_file(place_.file, *current)));
        // The data directory is another one now, a copy of another member's with that one's files.
        const bool replaced = !rotated && !is_same_file(file_, current->path);
        if (replaced) PGHERD_CHECK(begin_at_end(*current));
        progress.more = rotated || replaced;
    }
    progress.file = current ? place_.file.path : "";
    return progress;
}

// Goes on where the last steward ended, if that file is still the same.
void ServerLogReader::resume() {
    const std::vector<std::string> lines = split(read_file(place_file_).value_or(""), '\n');
    if (lines.size() < 4) return;
    const auto offset = parse_uint(trim(lines[0]));
    const auto form = parse_uint(lines[1]);
    const auto head = base64_decode(lines[3]);
    if (!offset || !form || *form > 2 || !head) return;
    Descriptor file(::open(lines[2].c_str(), O_RDONLY | O_CLOEXEC));
    if (!file || size_of(file) < *offset || read_at(file, 0, head->size()) != *head) return;
    file_ = std::move(file);
    kept_.reset(::open(place_file_.c_str(), O_WRONLY | O_CLOEXEC));
    place_ = {{static_cast<care::ServerLogForm>(*form), lines[2]}, *offset, *head};
}

Status ServerLogReader::begin(ServerLogFile file) {
    Descriptor opened(::open(file.path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!opened) return fail(fmt::format("cannot read {}: {}", file.path, std::strerror(errno)));
    file_ = std::move(opened);
    place_ = {std::move(file), 0, ""};
    keep_place();
    return {};
}

Status ServerLogReader::begin_at_end(ServerLogFile file) {
    PGHERD_CHECK(begin(std::move(file)));
    not_before_ = server_start(data_dir_);
    const std::uint64_t size = size_of(file_);
    if (size <= kMostBytes) return {};
    place_.head = read_at(file_, 0, kHead);
    const std::string bytes = read_at(file_, size - kMostBytes, kMostBytes);
    place_.offset = size - kMostBytes + bytes.find('\n') + 1;
    keep_place();
    return {};
}

// On a full disk the place is not kept, and events go on: the next steward would repeat some.
void ServerLogReader::keep_place() {
    std::error_code ignored;
    fs::create_directory(fs::path(place_file_).parent_path(), ignored);
    const std::string text =
        fmt::format("{:20}\n{}\n{}\n{}\n", place_.offset, static_cast<int>(place_.file.form),
                    place_.file.path, base64_encode(place_.head));
    const bool written = write_file_atomically(place_file_, text).has_value();
    kept_.reset(written ? ::open(place_file_.c_str(), O_WRONLY | O_CLOEXEC) : -1);
}

void ServerLogReader::move_to(std::uint64_t offset) {
    place_.offset = offset;
    const std::string text = fmt::format("{:20}", offset);
    // A disk that takes no more bytes still takes these, as they replace others.
    static_cast<void>(::pwrite(kept_.get(), text.data(), text.size(), 0));
}

Result<ServerLogReader::Progress> ServerLogReader::hand_over(const Take& take) {
    if (size_of(file_) < place_.offset) PGHERD_CHECK(begin(place_.file));  // it was emptied
    const std::string bytes = read_at(file_, place_.offset, kMostBytes);
    if (place_.offset == 0 && place_.head.empty() && !bytes.empty()) {
        place_.head = bytes.substr(0, kHead);
        keep_place();
    }
    const bool full = bytes.size() == kMostBytes;
    std::string_view rest = bytes;
    while (!rest.empty()) {
        std::size_t size = care::first_event_size(place_.file.form, rest, !full);
        if (size == 0 && rest.size() == kMostBytes) size = rest.size();
        if (size == 0) break;
        const care::ServerLogEvent event = care::read_event(place_.file.form, rest.substr(0, size));
        const std::uint64_t before = place_.offset;
        move_to(before + size);
        const bool old = not_before_ && event.time && *event.time < *not_before_;
        if (!old && event.time) not_before_.reset();  // somebody may set the clock back
        if (!old && !take(event)) {
            move_to(before);
            return Progress{.file = "", .more = false, .blocked = true};
        }
        rest.remove_prefix(size);
    }
    return Progress{.file = "", .more = full, .blocked = false};
}

}  // namespace pgherd::steward
