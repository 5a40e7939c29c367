// Verifies one repository, and uses nothing else.
//
// The newest good backup is restored with all later WAL, started, and read in whole by pg_amcheck. Then
// pgBackRest compares each file of the repository with its checksum, which covers the older backups and their
// WAL. What is damaged is recorded in the repository (postgres/backups/findings.h).
#pragma once

#include <string>

#include "steward/backup/backup_ports.h"
#include "steward/backup/draft.h"
#include "steward/backup/repositories.h"

namespace pgherd::steward {

class VerifyRun {
  public:
    VerifyRun(const Tools& tools, const PgBackRest& pgbackrest, Draft& draft,
              const Repositories& repositories, Progress progress)
        : tools_(tools),
          pgbackrest_(pgbackrest),
          draft_(draft),
          repositories_(repositories),
          progress_(std::move(progress)) {}

    // The repository must have a backup. Error: cancelled, if it cannot begin for a reason that is no fault
    // of a backup.
    Async<void> run(const care::Repository& repository);

    // The backup that was tried, or the older backup or WAL segment that has made it fail. Empty if there is
    // none.
    const std::string& subject() const { return subject_; }
    Duration took() const { return took_; }  // until the restored instance took writes
    // The primary knows of damage now, and may repair it.
    bool has_recorded_damage() const { return recorded_; }

  private:
    Async<void> restore(const std::vector<care::Repository>& alone, care::Route route);
    Async<void> check_files(int number);
    asio::awaitable<void> record(int number, std::string subject, care::Damage finding);

    const Tools& tools_;
    const PgBackRest& pgbackrest_;
    Draft& draft_;
    const Repositories& repositories_;
    Progress progress_;
    std::string subject_;
    std::string first_damaged_;
    Duration took_{};
    bool recorded_ = false;
};

}  // namespace pgherd::steward
