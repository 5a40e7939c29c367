// An instance that is made from a backup in a directory of its own, and runs there for itself.
//
// It listens on a socket in that directory only, so nobody else reaches it. It archives nothing, and its
// subscriptions rest. Its tablespaces are in directories of its own, also those that were created after the
// backup (postgres/server/wal_confinement.h). Whoever has made it decides what becomes of the directory.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "postgres/backups/catalog.h"
#include "postgres/server/binaries.h"
#include "postgres/server/identity.h"
#include "postgres/server/rendering.h"
#include "steward/backup/pgbackrest.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class Draft {
  public:
    // `configuration`: the file with the settings of its recovery, which must not stay in the instance.
    // `in_background`: its processes leave disk and processors to others.
    Draft(const Tools& tools, const PgBackRest& pgbackrest, std::string place, std::string configuration,
          bool in_background = false);

    const std::string& place() const { return place_; }
    // Empties the directory, and gets the files of the backup. Tablespaces go to directories whose names
    // begin with `tablespaces`.
    Async<void> fetch(const care::BackupSeen& backup, std::string tablespaces);
    // Of its own and of this member's server, if that runs, whichever is higher: max_connections and the
    // like.
    Async<postgres::Parameters> limits() const;

    // What is done with the instance once it takes writes.
    using Work = std::function<Async<void>(sql::Connection&)>;
    // Recovers along the timeline `from` to the target, on a new one, does the work, and stops in order.
    // `limits` are parameters that the instance needs. Error: not_found, if this backup does not lead to the
    // target.
    Async<void> run(const care::Target& target, Timeline from, const postgres::Parameters& limits,
                    const Work& work) const;

    // To be used in `work`: makes the superuser of this member if the cluster of the backup had none of that
    // name …
    Async<void> make_superuser(sql::Connection& session) const;
    // … gives these users the passwords of today, which members and stewards know …
    Async<void> set_passwords(sql::Connection& session, std::vector<Credentials> users) const;
    // … and reads all tables and indexes, and fails if something is damaged.
    Async<void> check() const;

  private:
    // What only the recovery needs, in the directory of the instance.
    std::string own_files() const { return place_ + "/draft"; }
    Async<void> remove_own_files() const;
    // `program` is a descriptor of this program's file, which the server inherits.
    std::string fetch_command(int program) const;
    Status prepare(const care::Target& target, Timeline from, int program) const;
    Status confine_copied_wal() const;
    std::vector<std::string> server_command(const postgres::Binaries& programs,
                                            const postgres::Parameters& limits) const;
    // `recovered`: whether the instance has come so far that there was work to do.
    Async<void> work_and_stop(const bool& ended, bool& recovered, const Work& work) const;
    Async<std::unique_ptr<sql::Connection>> connect() const;
    std::vector<std::string> politely(std::vector<std::string> argv) const;
    Result<postgres::Binaries> binaries() const;

    const Tools& tools_;
    const PgBackRest& pgbackrest_;
    std::string place_;
    std::string tablespaces_;
    std::string configuration_;
    bool in_background_;
};

// `pgherd confine-wal NAME FILE NOTES`, the last step of such an instance's restore_command. The exit code is
// 0, or one that makes PostgreSQL give up.
int confine_wal_main(const std::vector<std::string>& args);

}  // namespace pgherd::steward
