// A repository as it really is, with damage that a listing may not show.
//
// Each step of a history fills one WAL segment, which has one commit and may have a backup.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "postgres/backups/catalog.h"

namespace pgherd::sim {

inline Lsn lsn_at(std::uint32_t step, std::uint64_t offset) {
    return {step * care::kDefaultSegmentSize + offset};
}
inline std::uint32_t step_of(Lsn lsn) {
    return static_cast<std::uint32_t>(lsn.value / care::kDefaultSegmentSize);
}
// That of the commit. The backup ends after a minute, and the segment is archived after two.
inline WallTime time_at(std::uint32_t step, std::chrono::seconds later = {}) {
    return WallTime(std::chrono::days(20000)) + step * std::chrono::hours(6) + later;
}

struct RepositoryModel {
    enum class File : std::uint8_t { sound, corrupt, truncated, deleted };
    enum class Mode : std::uint8_t { usable, full, unreachable };
    struct Backup {
        care::BackupSeen seen;
        File files = File::sound;
    };

    // What the steward's survey finds.
    care::Repository list() const;
    bool can_restore(const care::BackupSeen& backup) const;
    bool has_sound(const care::WalFile& file) const;
    void back_up(care::BackupKind kind, Timeline timeline, std::uint32_t step);
    // As `pgbackrest expire` does it.
    void expire(std::int64_t days, WallTime now);
    // Records all damage that `pgbackrest verify` would find.
    void verify();

    int number = 1;
    Mode mode = Mode::usable;
    std::vector<Backup> backups;
    std::map<care::WalFile, File> segments;
    std::map<Timeline, std::string> histories;
    std::optional<care::Seal> seal;
    std::map<std::string, std::optional<care::Damage>> findings;
};

}  // namespace pgherd::sim
