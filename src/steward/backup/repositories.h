// The repositories of this cluster as one member sees them: what they hold, and whether they are its own.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "postgres/backups/ownership.h"
#include "steward/backup/survey.h"
#include "steward/backup/used_places.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

// Other credentials make no other repository.
bool are_same_places(const std::map<std::string, RepositoryWish>& some,
                     const std::map<std::string, RepositoryWish>& others);

class Repositories {
  public:
    Repositories(const Tools& tools, const PgBackRest& pgbackrest);

    struct Renewal {
        Survey::Depth depth = Survey::Depth::usual;
        std::set<int> idle = {};  // repositories that nothing was written to since the last call
        std::string claim =
            {};  // the name of one that an administrator wants to be started anew or taken over
    };
    // Afterwards a repository of another history has that as its `trouble`, and no backups. PostgreSQL must
    // run.
    Async<void> renew(Renewal renewal);
    // The same, and a repository that does not know the cluster or its version yet is prepared for it. Only
    // on the primary.
    Async<void> renew_and_prepare(Renewal renewal);
    void note_site(const std::optional<SiteState>& site) {
        cluster_.link = site ? site->link : "";
        cluster_.term = site ? site->term.number : 0;
    }
    // Writes pgBackRest's configuration (PgBackRest::configure). Gives whether it names other repositories
    // than at the last call.
    Result<bool> configure(const BackupWish& wish, std::vector<std::string> hosts);
    // The same for a duty that leaves the configuration file to another.
    bool use(const std::map<std::string, RepositoryWish>& repositories);
    void forget();
    // Puts a file into the archive of one repository.
    Async<void> push(int number, std::string file) const;
    // The same for a small file with this content.
    Async<void> put(int number, std::string name, std::string content) const;
    // Records damage in a repository (postgres/backups/findings.h), and in the log.
    asio::awaitable<void> record(int number, std::string subject, care::Damage finding) const;
    // Gives one repository the WAL that waits for another one.
    Async<void> push_ahead(int number) const;

    // A copy, because the configuration may change while it is in use.
    Result<Survey> survey(int number) const;
    const std::vector<care::Repository>& all() const { return all_; }
    std::vector<care::Repository>& all() { return all_; }
    const care::Claimant& cluster() const { return cluster_; }
    // Whether one of them is the cluster's own, and is not in trouble.
    bool any_is_writable() const;
    // The same, and none is known to be another's. PostgreSQL archives to all of them or to none.
    bool may_be_written() const { return any_is_writable() && !conflict_; }
    // Whether this member would notice of each that it has become empty.
    bool remembers_all() const;
    bool has_conflict() const { return conflict_.has_value(); }
    // Whether the conflict ends by itself if the owner stays silent.
    bool waits_for_owner() const { return conflict_ == care::Verdict::Kind::wait; }

  private:
    Async<void> identify();
    const RepositoryWish& wish_of(const care::Repository& repository) const;
    void judge(care::Repository& repository);
    Result<PgBackRest> single(int number) const;
    Async<void> create_stanza(const care::Repository& repository) const;
    Async<void> follow_upgrade(std::string claim);
    Async<void> upgrade_stanza(const care::Repository& repository) const;

    const Tools& tools_;
    const PgBackRest& pgbackrest_;
    std::map<std::string, RepositoryWish> configured_;
    std::vector<Survey> surveys_;
    UsedPlaces used_;
    std::vector<care::Repository> all_;
    std::vector<care::Repository> outdated_;  // they still take the WAL of a former version
    care::Claimant cluster_;
    std::optional<care::Verdict::Kind> conflict_;
};

}  // namespace pgherd::steward
