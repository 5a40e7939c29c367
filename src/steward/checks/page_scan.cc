#include "steward/checks/page_scan.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "lib/base/descriptor.h"
#include "lib/base/text.h"
#include "postgres/formats/data_page.h"

namespace pgherd::steward {
namespace {

using care::PageState;
using postgres::kDataPageSize;

constexpr std::size_t kPagesPerRead = 16;
constexpr std::size_t kSuspectsPerFile = 8;  // of each kind

std::unexpected<Error> cannot_read(const std::string& path, int number) {
    return fail(fmt::format("cannot read {}: {}", path, std::generic_category().message(number)));
}

bool is_absence(int number) {
    return number == ENOENT || number == ENOTDIR;
}

// Sorted, and with `directory` before each name.
Result<std::vector<std::string>> entries_of(const DataFiles& files, const std::string& directory) {
    std::vector<std::string> paths;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(files.data_dir + "/" + directory, error), end;
         !error && entry != end; entry.increment(error))
        paths.push_back(directory + "/" + entry->path().filename().string());
    if (error && !is_absence(error.value())) return cannot_read(directory, error.value());
    std::ranges::sort(paths);
    return paths;
}

// Each ends with a slash, so that they sort like the paths in them.
Result<std::vector<std::string>> database_directories(const DataFiles& files) {
    std::vector<std::string> parents{"base"}, directories{"global/"};
    PGHERD_TRY(const auto tablespaces, entries_of(files, "pg_tblspc"));
    for (const std::string& tablespace : tablespaces) {
        PGHERD_TRY(const auto versions, entries_of(files, tablespace));
        for (const std::string& version : versions)
            if (version.starts_with(fmt::format("{}/PG_{}_", tablespace, files.major)))
                parents.push_back(version);
    }
    for (const std::string& parent : parents) {
        PGHERD_TRY(const auto databases, entries_of(files, parent));
        for (const std::string& database : databases)
            if (is_digit(database.back())) directories.push_back(database + "/");
    }
    std::ranges::sort(directories);
    return directories;
}

Descriptor open_data_file(const DataFiles& files, const std::string& path) {
    return Descriptor(::open((files.data_dir + "/" + path).c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
}

care::PageSeen examine_page(const DataFiles& files, postgres::DataPage page, std::uint32_t segment,
                            std::uint32_t block) {
    if (postgres::is_all_zeros(page)) return {PageState::zeros};
    const bool valid = postgres::has_sane_header(page) &&
                       (!files.checksums ||
                        postgres::has_valid_checksum(page, segment * postgres::kPagesPerSegment + block));
    return {valid ? PageState::sound : PageState::corrupt, postgres::page_lsn(page)};
}

// Goes on at `slice.next`, and gives whether it has reached the end of that file. Of a run of zeroed pages
// only the first is suspected.
Result<bool> scan_file(const DataFiles& files, std::uint32_t segment, std::uint64_t budget,
                       ScanSlice& slice) {
    auto& [path, block] = slice.next;
    const Descriptor file = open_data_file(files, path);
    if (!file && is_absence(errno)) return true;
    if (!file && errno != EIO) return cannot_read(path, errno);
    slice.bytes += kDataPageSize;  // so that empty files count too
    std::map<PageState, std::size_t> counts;
    PageState previous = PageState::sound;
    const auto note = [&](PageState state) {
        const bool continues_run = std::exchange(previous, state) == state && state == PageState::zeros;
        if (state != PageState::sound && !continues_run && ++counts[state] <= kSuspectsPerFile)
            slice.suspects.push_back({path, block, state});
    };
    std::array<char, kPagesPerRead * kDataPageSize> buffer;
    do {
        const ssize_t got =
            ::pread(file.get(), buffer.data(), buffer.size(), off_t{block} * off_t{kDataPageSize});
        if (got < 0) note(PageState::unreadable);
        if (got < ssize_t{kDataPageSize}) return true;
        for (std::size_t at = 0; at + kDataPageSize <= std::size_t(got); at += kDataPageSize, ++block)
            note(examine_page(files, postgres::DataPage(&buffer[at], kDataPageSize), segment, block).state);
        slice.bytes += std::size_t(got);
    } while (slice.bytes < budget);
    return false;
}

}  // namespace

Result<ScanSlice> scan_pages(const DataFiles& files, const ScanCursor& from, std::uint64_t budget) {
    ScanSlice slice;
    PGHERD_TRY(const auto directories, database_directories(files));
    for (const std::string& directory : directories) {
        if (directory < from.path && !from.path.starts_with(directory)) continue;
        PGHERD_TRY(const auto paths, entries_of(files, directory.substr(0, directory.size() - 1)));
        for (const std::string& path : paths) {
            const auto name = care::parse_segment_name(path);
            if (!name || path < from.path) continue;
            slice.next = {path, path == from.path ? from.block : 0};
            if (slice.bytes >= budget) return slice;
            PGHERD_TRY(const bool ended, scan_file(files, name->segment, budget, slice));
            if (!ended) return slice;
        }
    }
    slice.next = {};
    return slice;
}

Result<care::PageSeen> read_page(const DataFiles& files, const std::string& path, std::uint32_t block) {
    const Descriptor file = open_data_file(files, path);
    if (!file && is_absence(errno)) return care::PageSeen{PageState::no_file};
    if (!file && errno != EIO) return cannot_read(path, errno);
    const auto name = care::parse_segment_name(path);
    if (!name) return care::PageSeen{file ? PageState::sound : PageState::unreadable};
    std::array<char, kDataPageSize> page;
    const ssize_t got = ::pread(file.get(), page.data(), page.size(), off_t{block} * off_t{kDataPageSize});
    if (got < 0) return care::PageSeen{PageState::unreadable};
    if (got < ssize_t{kDataPageSize}) return care::PageSeen{PageState::past_end};
    return examine_page(files, page, name->segment, block);
}

Result<care::FileSizes> own_sizes(const DataFiles& files, const std::string& directory,
                                  const care::FileSizes& names) {
    care::FileSizes sizes;
    for (const auto& [name, ignored] : names) {
        struct stat status{};
        if (::stat(fmt::format("{}/{}/{}", files.data_dir, directory, name).c_str(), &status) == 0)
            sizes[name] = static_cast<std::uint64_t>(status.st_size);
        else if (!is_absence(errno))
            return cannot_read(directory + "/" + name, errno);
    }
    return sizes;
}

}  // namespace pgherd::steward
