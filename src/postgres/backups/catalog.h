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
    std::string suspicion;                // what was found wrong with it; a restore tries it last
    int repository = 1;

    WallTime restorable_from() const { return ended + std::chrono::seconds(1); }
    bool good() const { return !damaged && flaw.empty() && suspicion.empty(); }
    std::string why_useless() const;  // if it is not good
};

// A small file in the archive, which the primary's steward renews as a sign of life. It says whose repository
// this is, and up to which moment the archive is complete. The WAL cannot say that of a time without commits.
struct Seal {
    Founding founding;
    std::string home;  // where the cluster's store is; see ownership.h
    WallTime written;
    std::optional<Checkmark> complete;
    // Of a cluster with two sites: SiteState::link, and the term in which the writer is the primary site.
    std::string link = {};
    std::int64_t term = 0;
    bool operator==(const Seal&) const = default;
};
inline constexpr std::string_view kSealName = "pgherd-seal.json";
std::string write_seal(const Seal& seal);
Result<Seal> read_seal(std::string_view text);

// Damage to a backup or a WAL segment. Whoever finds it records it in the archive (findings.h).
struct Damage {
    std::string why;
    // If a backup has read invalid pages: the member, which copy of the data it had, and the files.
    std::string member = {};
    std::string copy = {};
    std::vector<std::string> files = {};
    bool operator==(const Damage&) const = default;
};

// The first 64 bits of a segment's SHA-1, which pgBackRest puts into the name of its file.
using WalChecksum = std::uint64_t;

struct Repository {
    int number = 1;           // pgBackRest counts them from 1
    std::string name;         // in the cluster spec
    bool own = false;         // it was read, and belongs to this cluster
    bool has_stanza = false;  // it knows a cluster of this name
    std::string trouble;      // why it cannot be used; empty = it can
    // Of the cluster that it takes WAL from.
    std::uint64_t system_id = 0;
    int major = 0;
    std::string archive;              // the folder of its WAL: "15-1"
    std::vector<BackupSeen> backups;  // the oldest first
    std::uint64_t segment_size = kDefaultSegmentSize;

    std::map<WalFile, WalChecksum> segments;
    std::set<WalFile> damaged_wal;                             // those among them that do not count
    std::map<Timeline, std::optional<std::string>> histories;  // with the text, once that was read
    std::map<Timeline, std::pair<WallTime, std::int64_t>> history_stamps;  // their times and sizes
    std::map<Timeline, WallTime> first_archived;                           // a file of each timeline
    WallTime last_archived;                                                // a segment
    bool has_seal = false;
    std::optional<Seal> seal;
    // By the label of a backup or the name of a segment; with the text, once that was read.
    std::map<std::string, std::optional<Damage>> findings;

    // What it has from before each major upgrade, the latest first, as long as there is a backup of it.
    std::vector<Repository> former;

    // The highest one that any file is named after; unknown if there are none.
    Timeline newest_timeline() const;
    Line line(Timeline tip) const;
    std::string history(Timeline timeline) const;  // empty if it is missing or has not been read
    bool has_sound(const WalFile& file) const {
        return segments.contains(file) && !damaged_wal.contains(file);
    }
    std::string title() const;  // repository "s3"
};

// `output` is that of `pgbackrest info --output=json` for one stanza. It tells nothing of the archive.
Result<std::vector<Repository>> read_info(std::string_view output);
// Adds the files in the output of `pgbackrest repo-ls --output=json` for the archive or a folder in it.
// The folders in it are added to `folders`.
Status add_archived(Repository& repository, std::string_view output, std::set<std::string>& folders);
// Takes over the segments of one folder of the archive, such as "0000000100000000", from an earlier listing.
void copy_folder(const Repository& from, Repository& to, std::string_view folder);

// The files of one backup, as a listing shows them.
struct BackupFiles {
    bool has_manifest = false;
    std::int64_t bytes = 0;  // without the manifest
};
// Adds the output of a recursive `repo-ls --output=json`: for one backup, or without a label for all of them.
Status add_backup_files(std::map<std::string, BackupFiles>& backups, std::string_view output,
                        std::string_view label = {});
// Gives a flaw to each backup that is not among these, or builds on such a backup, and a suspicion to one
// that has fewer bytes than were stored. A backup whose files were not listed has no value.
void compare_with_files(Repository& repository,
                        const std::map<std::string, std::optional<BackupFiles>>& backups);
// The files in which a backup has found invalid pages, from `pgbackrest info --set --output=json`.
std::vector<std::string> files_with_page_errors(std::string_view output);

// What is wrong with the repositories, for people; empty = each can be used.
std::string trouble_of(const std::vector<Repository>& repositories);
bool any_is_usable(const std::vector<Repository>& repositories);

}  // namespace pgherd::care
