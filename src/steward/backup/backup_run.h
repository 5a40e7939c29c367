// Takes one backup into one repository, and keeps the older ones until it is known to be readable.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "postgres/backups/schedule.h"
#include "steward/backup/backup_source.h"
#include "steward/backup/pgbackrest.h"
#include "steward/core/orders.h"

namespace pgherd::steward {

class BackupRun {
  public:
    // `progress` is told in a few words what is going on.
    BackupRun(const Tools& tools, const PgBackRest& pgbackrest, BackupSource& source,
              std::function<void(std::string)> progress)
        : tools_(tools), pgbackrest_(pgbackrest), source_(source), progress_(std::move(progress)) {}

    Async<Achievement> run(int repository, care::DueBackup backup, SituationPtr now);

  private:
    Async<void> read_somebodys_files(int repository, const care::DueBackup& backup, const Situation& now);
    // `options` say whose files are read, if they are not the primary's.
    Async<void> read_files(int repository, care::BackupKind kind, std::vector<std::string> options) const;
    Async<care::BackupSeen> newest(int repository) const;

    const Tools& tools_;
    const PgBackRest& pgbackrest_;
    BackupSource& source_;
    std::function<void(std::string)> progress_;
};

// Error: invalid, if pgBackRest could not read the name of a database back.
Async<void> check_database_names(const Tools& tools);

}  // namespace pgherd::steward
