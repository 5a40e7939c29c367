// Reads what a repository holds (postgres/backups/catalog.h).
//
// An archive may have a million files, and each request to a bucket costs money. So a directory is listed in
// whole only as often as that takes next to no time, and a bucket only at first and on demand. In between,
// the newest folders are listed, and the older ones and the backups in turn. What never changes, such as a
// history, is read once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "postgres/backups/catalog.h"
#include "steward/backup/pgbackrest.h"

namespace pgherd::steward {

class Survey {
  public:
    enum class Depth : std::uint8_t {
        archive,   // enough to tell whose repository it is
        idle,      // also whether each backup can be read; no WAL was archived since the last time
        usual,     // the same, but WAL may have been archived
        thorough,  // the same, with a new list of all files unless it is a bucket
        whole,     // the same, also for a bucket
    };
    struct Place {
        int number = 1;
        std::string name;
        bool is_remote = false;
        bool is_alone = true;  // pgBackRest's configuration has no other repository
    };

    Survey(const PgBackRest& pgbackrest, Place place) : pgbackrest_(&pgbackrest), place_(std::move(place)) {}
    // One for each repository, in the order of their numbers.
    static std::vector<Survey> of_all(const PgBackRest& pgbackrest,
                                      const std::map<std::string, RepositoryWish>& repositories);

    const Place& place() const { return place_; }
    // `known` is the result of the last call. A repository that cannot be read gets its `trouble`.
    asio::awaitable<care::Repository> read(Depth depth, const care::Repository* known);
    // Whether an idle cluster can do with the result of the last call.
    bool is_recent() const { return place_.is_remote && boottime_now() < next_round_; }
    bool hangs() const { return hung_at_.has_value(); }
    // Why the manifest of this backup cannot be read back; empty = it can.
    Async<std::string> flaw_of(std::string label) const;
    // A file or folder in the archive, as `repo-ls` and its siblings take it.
    std::string archive_path(const care::Repository& repository, std::string_view name) const;
    // Runs a command of pgBackRest on this repository.
    Async<std::string> ask(std::vector<std::string> arguments) const;

  private:
    // How much of the repository one call lists.
    struct Extent {
        Depth depth;
        bool everything = false;
        bool old_folders = false;
        bool old_backup = false;
    };
    using Listing = std::function<Status(std::string_view)>;

    Extent extent_for(Depth depth, const care::Repository* known) const;
    Async<care::Repository> read_info();
    asio::awaitable<bool> has_backup_files() const;
    Async<void> read_files(care::Repository& repository, const care::Repository* known, Extent extent);
    Async<void> read_archive(care::Repository& repository, const care::Repository* known, Extent extent);
    std::set<std::string> folders_to_list(const std::set<std::string>& folders, const care::Repository& known,
                                          Extent extent);
    Async<void> read_small_files(care::Repository& repository, const care::Repository* known,
                                 Extent extent) const;
    Async<std::string> read_small_file(const care::Repository& repository, std::string name) const;
    Async<void> read_former(care::Repository& repository, const care::Repository* known, Extent extent);
    Async<void> list(std::string path, bool recursively, Listing add) const;
    Async<void> list_backups(const std::vector<care::Repository*>& versions, Extent extent);
    Async<void> read_backups(care::Repository& repository, Extent extent);

    const PgBackRest* pgbackrest_;
    Place place_;
    std::map<std::string, std::string> manifests_;  // the flaw of each that was read
    std::map<std::string, std::optional<care::BackupFiles>> backups_;
    std::string last_folder_, last_backup_;  // that had their turn
    Instant next_whole_, next_round_, next_backup_;
    std::optional<Instant> hung_at_;
};

}  // namespace pgherd::steward
