// Brings a scratch instance to a target, and checks that it got there. A restore, a verification and a new
// cluster all do it this way, so the same target has the same outcome in each.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "postgres/backups/itinerary.h"
#include "steward/backup/draft.h"

namespace pgherd::steward {

class Recovery {
  public:
    struct Job {
        std::string tablespaces;        // see Draft::fetch()
        postgres::Parameters settings;  // of the real server; what a scratch instance needs is taken
        std::function<void(std::string)> progress;
        // Called when the files of a backup are there, and before its recovery begins.
        std::function<Status(const care::Route&)> prepare = [](const care::Route&) { return Status{}; };
        Draft::Work work;
    };
    Recovery(Draft& draft, const std::vector<care::Repository>& repositories, Job job);

    struct Arrival {
        std::string target;
        std::string note;  // for people, if the route was not the plain one
    };
    // Takes the routes one after the other, until one leads to its target.
    Async<Arrival> run(std::vector<care::Route> routes);
    // The damage that it has met, whether it has arrived or not: by repository and subject.
    using Findings = std::map<std::pair<int, std::string>, care::Damage>;
    const Findings& findings() const { return findings_; }

  private:
    care::Setback setback_of(const care::Route& route, Error error);
    care::Setback unreadable_backup(const care::BackupSeen& backup, const Error& error);
    WalFetchOutcome note_damaged_wal();
    Async<void> follow(const care::Route& route);
    Async<void> fetch(const care::Route& route);
    Async<bool> raise_limits();
    Async<void> recover(const care::Route& route);
    Async<void> stop_at_last_commit(const care::Route& route);
    Async<std::string> start(postgres::Parameters recovery, Draft::Work work) const;
    Async<void> at_target(sql::Connection& session, const care::Route& route);
    Async<void> check_and_work(sql::Connection& session, const care::Route& route, bool found_target);

    Draft& draft_;
    const std::vector<care::Repository>& repositories_;
    Job job_;
    Findings findings_;
    bool fetched_ = false;  // the files of the present route's backup
    // Set when the recovery has replayed a part of a DROP DATABASE: the time of the last commit before that.
    std::optional<std::string> last_commit_;
};

// The parameters of this member's running server.
Async<postgres::Parameters> settings_of_server(const Tools& tools);

// Reads a target, and converts a time in a zone such as Europe/Berlin.
Async<care::Target> read_target(std::string text, WallTime now);

// Fails if the instance has a database, or a user, that the configuration would have removed again at once.
Async<void> check_absent(sql::Connection& session, Care care);

// The transaction ID that the instance gives out next.
Async<std::uint32_t> next_transaction(sql::Connection& session);

}  // namespace pgherd::steward
