// The repositories of this cluster as one member sees them: what they hold, and whether they are its own.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "postgres/backups/ownership.h"
#include "steward/backup/survey.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

// Other credentials make no other repository.
bool are_same_places(const std::map<std::string, RepositoryWish>& some,
                     const std::map<std::string, RepositoryWish>& others);

class Repositories {
  public:
    Repositories(const Tools& tools, const PgBackRest& pgbackrest);

    // Afterwards a repository of another history has that as its `trouble`, and no backups. PostgreSQL must
    // run.
    Async<void> renew(Survey::Depth depth);
    // The same, and a repository that does not know the cluster or its version yet is prepared for it. Only
    // on the primary.
    Async<void> renew_and_prepare(Survey::Depth depth);
    // Writes pgBackRest's configuration (PgBackRest::configure). Gives whether it names other repositories
    // than at the last call.
    Result<bool> configure(const BackupWish& wish, std::vector<std::string> hosts);
    void forget();
    // Puts a file that is no WAL segment into the archive of one repository.
    Async<void> push(int number, std::string file) const;
    // Gives one repository the WAL that waits for another one.
    Async<void> push_ahead(int number) const;

    const std::vector<care::Repository>& all() const { return all_; }
    std::vector<care::Repository>& all() { return all_; }
    const care::Claimant& cluster() const { return cluster_; }
    // Whether one of them is the cluster's own, and none is known to be another's.
    bool may_be_written() const { return care::any_is_usable(all()) && has_stanza_ && !conflict_; }
    bool has_conflict() const { return conflict_.has_value(); }
    // Whether the conflict ends by itself if the owner stays silent.
    bool waits_for_owner() const { return conflict_ == care::Verdict::Kind::wait; }

  private:
    Async<void> identify();
    void judge(care::Repository& repository);
    Result<PgBackRest> single(int number) const;
    Async<void> follow_upgrade();
    Async<void> upgrade_stanza(const care::Repository& repository) const;

    const Tools& tools_;
    const PgBackRest& pgbackrest_;
    std::map<std::string, RepositoryWish> configured_;
    Survey survey_;
    std::vector<care::Repository> all_;
    std::vector<care::Repository> outdated_;  // they still take the WAL of a former version
    care::Claimant cluster_;
    std::optional<care::Verdict::Kind> conflict_;
    bool has_stanza_ = false;
};

}  // namespace pgherd::steward
