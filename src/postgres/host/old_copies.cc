#include "postgres/host/old_copies.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "lib/base/files.h"
#include "postgres/host/limits.h"
#include "postgres/host/tablespaces.h"

namespace pgherd::postgres {
namespace {

std::string unique_mark(const std::string& data_dir) {
    return old_copy_path(data_dir) + "/pgherd.unique";
}

std::string discarded_path(const std::string& data_dir) {
    return data_dir + ".discarded";
}

Status rename_copy(const std::string& from, const std::string& to) {
    PGHERD_CHECK(rename_file(from, to, fmt::format("cannot move {} to {}", from, to)));
    return sync_parent(to);
}

}  // namespace

std::string old_copy_path(const std::string& data_dir) {
    return data_dir + ".failed";
}

Status mark_old_copy_as_unique(const Identity& identity, const std::string& data_dir) {
    // An empty file needs no free block.
    return write_file(identity, unique_mark(data_dir), "");
}

Status retire_old_copy(const std::string& data_dir) {
    const std::string copy = old_copy_path(data_dir);
    PGHERD_TRY(const bool unique, is_there(unique_mark(data_dir)));
    if (!unique) return remove_tree(copy);
    int number = 1;
    while (exists(fmt::format("{}-{}", copy, number))) ++number;
    PGHERD_CHECK(rename_old_tablespaces(copy, fmt::format("-{}", number)));
    return rename_copy(copy, fmt::format("{}-{}", copy, number));
}

Status discard_old_copy(const std::string& data_dir) {
    PGHERD_CHECK(finish_discarding(data_dir));
    PGHERD_CHECK(rename_copy(old_copy_path(data_dir), discarded_path(data_dir)));
    return finish_discarding(data_dir);
}

Status finish_discarding(const std::string& data_dir) {
    const std::string copy = discarded_path(data_dir);
    PGHERD_CHECK(remove_linked_tablespaces(copy));
    // The links go first, because the step above cannot be repeated for them once pg_control is gone.
    PGHERD_CHECK(remove_tree(copy + "/pg_tblspc"));
    return remove_tree(copy);
}

bool has_space_beside_old_copy(const std::string& data_dir) {
    constexpr std::int64_t kWalOfAClone = 64 << 20;
    const auto volume = volume_space(old_copy_path(data_dir));
    if (!volume) return true;
    std::int64_t bytes = kWalOfAClone, files = 0;
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator entry(old_copy_path(data_dir), error), end;
         !error && entry != end; entry.increment(error)) {
        if (entry->path().filename() == "pg_wal") entry.disable_recursion_pending();
        std::error_code no_file;
        const std::uintmax_t size = entry->file_size(no_file);
        if (!no_file) bytes += static_cast<std::int64_t>(size);
        ++files;
    }
    return bytes <= volume->free && (volume->inodes == 0 || files <= volume->free_inodes);
}

std::vector<std::string> kept_copies(const std::string& data_dir) {
    std::vector<std::string> copies;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(std::filesystem::path(data_dir).parent_path(), error), end;
         !error && entry != end; entry.increment(error)) {
        const std::string path = entry->path();
        if (path.starts_with(old_copy_path(data_dir)) || path.starts_with(data_dir + std::string(kFormer)))
            copies.push_back(path);
    }
    std::ranges::sort(copies);
    return copies;
}

}  // namespace pgherd::postgres
