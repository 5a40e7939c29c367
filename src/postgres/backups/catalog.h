// What a repository holds for one cluster: backups, WAL, histories and the seal.
//
// Everything here is read from the repository, so a new cluster knows as much as the one that wrote it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/lsn.h"
#include "lib/base/time.h"
#include "postgres/backups/line.h"
#include "postgres/backups/wal_file.h"

namespace pgherd::care {

enum class BackupKind { full, differential, incremental };
std::string_view to_string(BackupKind kind);   // "full"
std::string_view short_word(BackupKind kind);  // pgBackRest's: "diff"
// Takes either word.
std::optional<BackupKind> parse_backup_kind(std::string_view word);

struct BackupSeen {
    std::string label;  // "20261217-212827F"
    BackupKind kind = BackupKind::full;
    WallTime began;
    WallTime ended;                       // rounded down to a second
    Lsn begin;                            // of the WAL that it needs
    WalPosition end;                      // from here on it is consistent
    std::vector<std::string> references;  // the labels of the backups that it builds on
    std::int64_t size = 0;                // of the database, in bytes
    std::int64_t stored = 0;              // what this backup has added to the repository
    bool damaged = false;                 // pgBackRest found pages with a wrong checksum
    std::string flaw;                     // why it cannot be restored at all; empty = it can

    WallTime restorable_from() const { return ended + std::chrono::seconds(1); }
    bool good() const { return !damaged && flaw.empty(); }
    std::string why_useless() const;  // if it is not good
};

// A small file in the archive, which the primary's steward renews as a sign of life. It says whose repository
// this is, and up to which moment the archive is complete. The WAL cannot say that of a time without commits.
struct Seal {
    Founding founding;
    std::string home;  // where the cluster's store is; see ownership.h
    WallTime written;
    std::optional<Checkmark> complete;
    bool operator==(const Seal&) const = default;
};
inline constexpr std::string_view kSealName = "pgherd-seal.json";
std::string write_seal(const Seal& seal);
Result<Seal> read_seal(std::string_view text);

struct Repository {
    int number = 1;           // pgBackRest counts them from 1
    bool has_stanza = false;  // it knows a cluster of this name
    std::string trouble;      // why it cannot be used; empty = it can
    // Of the cluster that it takes WAL from.
    std::uint64_t system_id = 0;
    int major = 0;
    std::string archive;              // the folder of its WAL: "15-1"
    std::vector<BackupSeen> backups;  // the oldest first
    std::uint64_t segment_size = kDefaultSegmentSize;

    std::set<WalFile> segments;
    std::map<Timeline, std::optional<std::string>> histories;  // with the text, once that was read
    std::map<Timeline, WallTime> first_archived;               // a file of each timeline
    WallTime last_archived;                                    // a segment
    bool has_seal = false;
    std::optional<Seal> seal;

    // What it has from before each major upgrade, the latest first, as long as there is a backup of it.
    std::vector<Repository> former;

    // The highest one that any file is named after; unknown if there are none.
    Timeline newest_timeline() const;
    Line line(Timeline tip) const;
};

// `output` is that of `pgbackrest info --output=json` for one stanza. It tells nothing of the archive.
Result<std::vector<Repository>> read_info(std::string_view output);
// Adds the files in the output of `pgbackrest repo-ls --output=json` for the archive or a folder in it.
// The folders in it are added to `folders`.
Status add_archived(Repository& repository, std::string_view output, std::set<std::string>& folders);
// Gives a flaw to each backup that is not among these folders, or builds on such a backup.
void mark_missing_backups(Repository& repository, const std::set<std::string>& folders);

// What is wrong with the repositories, for people; empty = each can be used.
std::string trouble_of(const std::vector<Repository>& repositories);
bool any_is_usable(const std::vector<Repository>& repositories);

}  // namespace pgherd::care
