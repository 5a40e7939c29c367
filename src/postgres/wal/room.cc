#include "postgres/wal/room.h"

#include <algorithm>
#include <filesystem>
#include <ranges>

#include <fcntl.h>

#include "lib/base/files.h"
#include "postgres/formats/slot_file.h"
#include "postgres/host/datadir.h"
#include "postgres/host/identity.h"
#include "postgres/host/limits.h"
#include "postgres/wal/wal_directory.h"

namespace pgherd::postgres {

namespace {

std::optional<std::uint64_t> room_at(const std::string& path) {
    constexpr std::int64_t kLeastInodes = 16;
    const auto volume = volume_space(path);
    if (!volume) return std::nullopt;
    const bool refuses = volume->read_only || (volume->inodes > 0 && volume->free_inodes < kLeastInodes);
    return refuses ? 0 : static_cast<std::uint64_t>(volume->free);
}

// Only logical slots have a confirmed position.
Result<Lsn> oldest_needed_wal(const std::string& data_dir, Lsn redo) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(data_dir + "/pg_replslot", error), end;
         !error && entry != end; entry.increment(error)) {
        if (entry->path().has_extension()) continue;
        PGHERD_TRY(const SlotFile slot, read_slot_file(data_dir, entry->path().filename()));
        if (slot.confirmed.valid() && slot.restart.valid() && !slot.invalidated)
            redo = std::min(redo, slot.restart);
    }
    if (error) return fail("cannot read the replication slots: " + error.message());
    return redo;
}

}  // namespace

std::optional<std::uint64_t> room_left(const std::string& data_dir) {
    const auto data = room_at(data_dir), wal = room_at(data_dir + "/pg_wal");
    return data && wal ? std::min(data, wal) : data;
}

bool lacks_room_to_start(const std::string& data_dir) {
    return room_at(data_dir + "/pg_wal").value_or(kRoomToStart) < kRoomToStart;
}

Result<std::vector<std::string>> expendable_wal_files(const std::string& data_dir, Lsn redo) {
    std::vector<std::string> files;
    // The recovery from a backup begins before the checkpoint in pg_control.
    PGHERD_TRY(const bool is_backup, starts_from_backup(data_dir));
    if (is_backup) return files;
    PGHERD_TRY(const WalDirectory wal, read_wal_directory(data_dir));
    for (const std::string& file : wal.names | std::views::reverse) {
        const auto begin = wal.beginning_of(file);
        if (!begin) continue;
        if (begin->lsn <= redo || !wal.open(file, O_RDONLY) || wal.reaches(file, Lsn{begin->lsn.value + 1}))
            break;
        files.push_back(file);
    }
    PGHERD_TRY(const Lsn needed, oldest_needed_wal(data_dir, redo));
    for (const std::string& file : wal.names) {
        const auto begin = wal.beginning_of(file);
        if (!begin || begin->lsn.value + wal.file_size > needed.value) continue;
        PGHERD_TRY(const bool unarchived, is_there(wal.path + "archive_status/" + file + ".ready"));
        if (!unarchived) files.push_back(file);
    }
    return files;
}

Result<int> make_room_to_start(const std::string& data_dir, Lsn redo) {
    PGHERD_TRY(const auto files, expendable_wal_files(data_dir, redo));
    int removed = 0;
    for (const std::string& file : files) {
        if (!lacks_room_to_start(data_dir)) break;
        PGHERD_CHECK(remove_file(data_dir + "/pg_wal/" + file));
        PGHERD_CHECK(remove_file(data_dir + "/pg_wal/archive_status/" + file + ".done"));
        ++removed;
    }
    return removed;
}

}  // namespace pgherd::postgres
