// Reads what the repositories hold (postgres/backups/catalog.h).
//
// An archive may have a million files. So all of it is listed only as often as that costs next to nothing,
// and in between only its newest folders. What never changes, such as a history, is read once.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "postgres/backups/catalog.h"
#include "steward/backup/pgbackrest.h"

namespace pgherd::steward {

class Survey {
  public:
    enum class Depth {
        archive,  // enough to tell whose repository it is
        usual,    // also whether each backup can be read
        whole,    // the same, with a new list of all files
    };

    explicit Survey(const PgBackRest& pgbackrest) : pgbackrest_(&pgbackrest) {}

    // `known` is the result of the last call. A repository that cannot be read gets its `trouble`, and is no
    // error.
    Async<std::vector<care::Repository>> read(Depth depth, const std::vector<care::Repository>& known);
    // Why the manifest of this backup cannot be read back; empty = it can.
    Async<std::string> flaw_of(int repository, std::string label) const;

  private:
    Async<void> read_archive(care::Repository& repository, const care::Repository* known, bool whole);
    Async<void> read_former(care::Repository& repository, const std::vector<care::Repository>& known,
                            bool whole);
    Async<void> list(care::Repository& repository, std::string folder, bool recursively,
                     std::set<std::string>& folders) const;
    Async<void> read_backups(care::Repository& repository);
    Async<std::string> ask(int repository, std::vector<std::string> arguments) const;
    std::string archive_path(const care::Repository& repository, std::string_view name) const;

    const PgBackRest* pgbackrest_;
    std::map<std::pair<int, std::string>, std::string> manifests_;  // the flaw of each that was read
    Instant next_whole_;
};

}  // namespace pgherd::steward
