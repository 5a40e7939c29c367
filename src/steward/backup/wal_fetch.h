// How a scratch instance gets its WAL: each segment from the first repository that has a sound copy.
//
// pgBackRest does not check the content of a segment, and PostgreSQL takes a corrupt record for the end of
// the WAL. So `pgherd fetch-wal` is the restore_command. It compares each file with the checksum in its name,
// and serves only the segments of the route, so that PostgreSQL cannot stray onto another timeline. The
// steward and that command exchange small files in one directory.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "postgres/backups/route.h"
#include "postgres/host/identity.h"

namespace pgherd::steward {

// `pgbackrest` is the command line of `archive-get`, without the repository and the file.
Status plan_wal_fetch(const postgres::Identity& identity, const std::string& directory,
                      std::vector<std::string> pgbackrest, const care::Route& route,
                      const std::vector<care::Repository>& repositories);

struct WalFetchOutcome {
    struct Damage {
        int repository = 1;
        care::WalFile file;
    };
    std::vector<Damage> damaged;
    // The segment that no repository could give, at which the recovery has ended or will end.
    std::optional<care::WalFile> unreadable;
    std::string why;
};
WalFetchOutcome read_wal_fetch(const std::string& directory);

// Of a segment in a plain file.
Result<care::WalChecksum> wal_checksum(const std::string& path);

// `pgherd fetch-wal NAME FILE DIRECTORY`. The exit code is 0, 1 for the end of the WAL, or one that makes
// PostgreSQL give up after a message with this prefix.
int fetch_wal_main(const std::vector<std::string>& args);
inline constexpr std::string_view kFetchWalFailed = "pgherd fetch-wal: ";

}  // namespace pgherd::steward
