// Takes one backup into one repository, and checks that it can be read. If it finds invalid pages in a
// standby's files, it takes another one from another member.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "postgres/backups/schedule.h"
#include "steward/backup/backup_source.h"
#include "steward/backup/repositories.h"
#include "steward/core/orders.h"

namespace pgherd::steward {

class BackupRun {
  public:
    // `progress` is told in a few words what is going on. The files of the `damaged` standbys are not read.
    BackupRun(const Tools& tools, const PgBackRest& pgbackrest, const Repositories& repositories,
              BackupSource& source, std::set<std::string> damaged, std::function<void(std::string)> progress)
        : tools_(tools),
          pgbackrest_(pgbackrest),
          repositories_(repositories),
          source_(source),
          damaged_(std::move(damaged)),
          progress_(std::move(progress)) {}

    Async<Achievement> run(int repository, care::DueBackup backup, News& news);

  private:
    // Gives the standby whose files were read, or nothing for the primary.
    Async<std::optional<BackupSource::Standby>> read_somebodys_files(int repository,
                                                                     const care::DueBackup& backup,
                                                                     News& news);
    Async<void> read_standby(int repository, care::BackupKind kind, BackupSource::Standby standby,
                             News& news) const;
    // `options` say whose files are read, if they are not the primary's.
    Async<void> read_files(int repository, care::BackupKind kind, std::vector<std::string> options) const;
    static Async<care::BackupSeen> newest(const Survey& survey);
    // Gives the text of the finding.
    Async<std::string> record_invalid_pages(const Survey& survey, std::string label, std::string member,
                                            std::string copy) const;

    const Tools& tools_;
    const PgBackRest& pgbackrest_;
    const Repositories& repositories_;
    BackupSource& source_;
    std::set<std::string> damaged_;
    std::function<void(std::string)> progress_;
};

// Error: invalid, if pgBackRest could not read the name of a database back.
Async<void> check_database_names(const Tools& tools);

}  // namespace pgherd::steward
