#include "postgres/wal/wal_volume.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <system_error>

#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "postgres/backups/wal_file.h"
#include "postgres/host/datadir.h"
#include "postgres/upgrade/workspace.h"

namespace pgherd::postgres {
namespace {

namespace fs = std::filesystem;
using Folders = std::set<std::string>;

// A major upgrade knows such a folder by this, and makes its own beside it.
constexpr std::string_view kWalFolder = "pgherd-";

std::string folder_name(WallTime now) {
    const auto second = std::chrono::floor<std::chrono::seconds>(now);
    return fmt::format("{}{:%Y%m%dT%H%M%S}.{:03}Z", kWalFolder, second,
                       (now - second) / std::chrono::milliseconds(1));
}

Folders entries_that_begin(const fs::path& directory, std::string_view begin) {
    Folders found;
    for (const auto& entry : fs::directory_iterator(directory))
        if (entry.path().filename().native().starts_with(begin)) found.insert(entry.path());
    return found;
}

// What the data directory links to, and those that were set aside or made beside it.
Folders linked_folders(const fs::path& data_dir) {
    Folders instances = entries_that_begin(data_dir.parent_path(), data_dir.filename().native());
    instances.insert(upgrade::Workspace(data_dir).beside());
    Folders linked;
    for (const std::string& instance : instances)
        if (const fs::path link = instance + "/pg_wal"; fs::is_symlink(link))
            linked.insert(fs::weakly_canonical(instance / fs::read_symlink(link)));
    return linked;
}

// Those of the list that are still there.
Result<Folders> listed_folders(const std::string& list) {
    PGHERD_TRY(const auto text, read_if_there(list));
    Folders listed;
    for (const std::string& line : split(text.value_or(""), '\n'))
        if (fs::path(line).filename().native().starts_with(kWalFolder) && fs::exists(line))
            listed.insert(line);
    return listed;
}

bool is_new_copy(const std::string& data_dir) {
    return !fs::is_symlink(data_dir + "/pg_wal") && exists(data_dir + "/backup_label") &&
           exists(data_dir + "/standby.signal");
}

Status copy_wal(const fs::path& from, const fs::path& to) {
    if (!fs::create_directory(to, from)) return fail(fmt::format("{} already exists", to.string()));
    for (const auto& entry : fs::directory_iterator(from)) {
        if (entry.path().filename() == "lost+found") continue;
        std::error_code error;
        fs::copy(entry, to / entry.path().filename(), fs::copy_options::recursive, error);
        if (!error) continue;
        // The library calls every write that fails an error of the device.
        constexpr std::uintmax_t kFull = std::uintmax_t{1} << 20;
        if (fs::space(to).available < kFull) error = make_error_code(std::errc::no_space_on_device);
        fs::remove_all(to);
        return fail(fmt::format("cannot copy {}: {}", entry.path().string(), error.message()));
    }
    const Descriptor folder(::open(to.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (folder && ::syncfs(folder.get()) == 0) return {};
    return fail(
        fmt::format("cannot flush {} to disk: {}", to.string(), std::generic_category().message(errno)));
}

}  // namespace

Status check_linked_wal(const std::string& data_dir, const std::string& wal_dir) {
    std::error_code no_link;
    const fs::path target = fs::read_symlink(data_dir + "/pg_wal", no_link);
    if (no_link) return {};
    PGHERD_TRY(const bool there, is_there(data_dir + "/pg_wal"));
    if (there) {
        PGHERD_TRY(const auto names, names_in_wal(data_dir));
        if (wal_dir.empty() || std::ranges::any_of(names, care::is_segment_name)) return {};
        // An instance that starts from a backup has yet to fetch its WAL.
        PGHERD_TRY(const bool from_backup, starts_from_backup(data_dir));
        if (from_backup) return {};
    }
    return fail(
        fmt::format("cannot start PostgreSQL: its pg_wal links to {}, which {}; mount the volume that "
                    "contains this WAL, or re-clone the member with `pgherd ctl reinit`",
                    target.string(), there ? "has no WAL files" : "is missing"));
}

Result<WalMove> WalMove::plan(const Identity& identity, const std::string& data_dir,
                              const std::string& wal_dir, const std::string& member, WallTime now) try {
    PGHERD_CHECK(make_directory(identity, fs::path(wal_dir) / member));
    const fs::path home = fs::canonical(fs::path(wal_dir) / member);
    const std::string live = fs::canonical(data_dir + "/pg_wal"), list = data_dir + ".pgherd-wal";
    WalMove move;
    move.data_dir_ = data_dir;
    const bool is_placed = fs::is_symlink(data_dir + "/pg_wal") &&
                           (live + "/").starts_with((fs::canonical(wal_dir) / "").native());
    if (!is_placed) move.place_ = home / folder_name(now);
    PGHERD_TRY(Folders own, listed_folders(list));
    if (is_new_copy(data_dir)) own.merge(entries_that_begin(home, kWalFolder));
    std::ranges::set_difference(own, linked_folders(data_dir), std::back_inserter(move.unused_));
    for (const std::string& rest : entries_that_begin(data_dir, fmt::format("pg_wal.{}", kWalFolder)))
        move.unused_.push_back(rest);
    // The list names a folder before it is made, so that half a copy is found.
    own.insert(is_placed ? live : move.place_);
    PGHERD_CHECK(write_file(identity, list, join(std::vector(own.begin(), own.end()), "\n") + "\n"));
    return move;
} catch (const fs::filesystem_error& error) {
    return fail(error.what());
}

std::string WalMove::spare() const {
    return fmt::format("{}/pg_wal.{}", data_dir_, fs::path(place_).filename().string());
}

Status WalMove::prepare() const {
    for (const std::string& folder : unused_) fs::remove_all(folder);
    if (place_.empty()) return {};
    PGHERD_CHECK(copy_wal(data_dir_ + "/pg_wal", place_));
    fs::create_directory_symlink(place_, spare());
    return {};
}

Status WalMove::finish() const {
    return exchange_directories(data_dir_ + "/pg_wal", spare());
}

Status WalMove::tidy() const {
    fs::remove_all(spare());
    return {};
}

}  // namespace pgherd::postgres
