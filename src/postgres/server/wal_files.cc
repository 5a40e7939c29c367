#include "postgres/server/wal_files.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "postgres/server/datadir.h"

namespace pgherd::postgres {

namespace {

constexpr std::size_t kNameLength = 24;
constexpr std::uint64_t kPageSize = 8192;
constexpr std::uint64_t kAddressInPage = 8;  // XLogPageHeaderData.xlp_pageaddr

struct WalDirectory {
    std::string path;
    std::vector<std::string> names;  // sorted
    std::uint64_t file_size = 0;
    // Where each timeline of the newest history begins, oldest first. Empty if there is no WAL file.
    std::vector<WalPosition> beginnings;

    std::string name(Timeline timeline, Lsn lsn) const {
        return fmt::format("{:08X}{:08X}{:08X}", timeline.value, lsn.value >> 32,
                           (lsn.value & 0xffffffff) / file_size);
    }
    bool has(const std::string& file) const { return std::ranges::binary_search(names, file); }
    Descriptor open(const std::string& file, int access) const {
        return Descriptor(::open((path + file).c_str(), access | O_NOFOLLOW | O_CLOEXEC));
    }
    // A page that was not written yet has no address, or the one from the file's former use.
    bool reaches(const std::string& file, Lsn end) const {
        const std::uint64_t page = (end.value - 1) / kPageSize * kPageSize;
        const auto place = static_cast<off_t>(page % file_size + kAddressInPage);
        std::uint64_t address = 0;
        return ::pread(open(file, O_RDONLY).get(), &address, sizeof address, place) > 0 && address == page;
    }
};

Result<WalDirectory> read_wal_directory(const std::string& data_dir) {
    WalDirectory wal{.path = data_dir + "/pg_wal/"};
    PGHERD_TRY(wal.names, names_in_wal(data_dir));
    std::ranges::sort(wal.names);
    for (const std::string& file : wal.names) {
        if (file.size() != kNameLength || wal.file_size != 0) continue;
        std::error_code gone;
        const auto size = std::filesystem::file_size(wal.path + file, gone);
        if (!gone) wal.file_size = size;
    }
    if (wal.file_size == 0) return wal;
    PGHERD_TRY(const Timeline newest, newest_timeline(data_dir));
    PGHERD_TRY(const std::vector<HistoryLine> history, read_history(data_dir, newest));
    Lsn begin;
    for (const HistoryLine& line : history) {
        wal.beginnings.push_back({line.timeline, begin});
        begin = line.lsn;
    }
    wal.beginnings.push_back({newest, begin});
    return wal;
}

Status copy_beginning(const WalDirectory& wal, const WalCopy& copy, std::uint64_t length) {
    const Descriptor from = wal.open(copy.from, O_RDONLY), to = wal.open(copy.to, O_WRONLY);
    while (from && to && length > 0) {
        const ssize_t sent = ::sendfile(to.get(), from.get(), nullptr, length);
        if (sent <= 0) break;
        length -= static_cast<std::uint64_t>(sent);
    }
    if (length == 0 && ::fsync(to.get()) == 0) return {};
    return fail(fmt::format("cannot fill up the WAL file {}{} from {}: {}", wal.path, copy.to, copy.from,
                            std::strerror(errno)));
}

}  // namespace

Status complete_first_wal_files(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    for (std::size_t i = 1; i < wal.beginnings.size(); ++i) {
        const auto [timeline, begin] = wal.beginnings[i];
        const std::string file = wal.name(timeline, begin);
        const std::uint64_t shared = begin.value % wal.file_size;
        if (shared == 0 || !wal.has(file) || wal.reaches(file, begin)) continue;
        std::size_t parent = i - 1;
        while (parent > 0 && wal.beginnings[parent].lsn >= begin) --parent;  // it has no record of its own
        const std::string source = wal.name(wal.beginnings[parent].timeline, begin);
        if (wal.reaches(source, begin)) PGHERD_CHECK(copy_beginning(wal, {source, file}, shared));
    }
    return {};
}

Result<std::string> wal_file_name(const std::string& data_dir, WalPosition position) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    if (wal.file_size == 0) return fail(fmt::format("{} has no WAL file", wal.path));
    return wal.name(position.timeline, position.lsn);
}

Result<std::vector<WalCopy>> missing_wal_files(const std::string& data_dir) {
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    std::vector<WalCopy> copies;
    const auto will_be_there = [&](const std::string& file) {
        return wal.has(file) || std::ranges::find(copies, file, &WalCopy::to) != copies.end();
    };
    for (const std::string& file : wal.names) {
        const std::string name = file.substr(0, kNameLength);
        if (file == name + ".partial" && !wal.has(name)) copies.push_back({file, name});
    }
    for (std::size_t i = wal.beginnings.size(); i-- > 1;) {
        const WalPosition &child = wal.beginnings[i], &parent = wal.beginnings[i - 1];
        const WalCopy copy{wal.name(child.timeline, child.lsn), wal.name(parent.timeline, child.lsn)};
        if (parent.lsn >= child.lsn && will_be_there(copy.from) && !will_be_there(copy.to))
            copies.push_back(copy);
    }
    return copies;
}

}  // namespace pgherd::postgres
