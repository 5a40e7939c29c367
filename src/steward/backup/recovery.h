// Brings a scratch instance to a target, and checks that it got there. A restore, a verification and a new
// cluster all do it this way, so the same target has the same outcome in each.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "postgres/backups/route.h"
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
    Recovery(Draft& draft, Job job);

    // Takes the routes one after the other, until one leads to its target. Gives that target.
    Async<care::Target> run(std::vector<care::Route> routes);

  private:
    Async<void> follow(const care::Route& route);
    Async<void> fetch(const care::Route& route);
    Async<bool> raise_limits();
    Async<void> recover(const care::Route& route);
    Async<void> stop_at_last_commit(const care::Route& route);
    Async<std::string> start(postgres::Parameters recovery, Draft::Work work) const;
    Async<void> at_target(sql::Connection& session, const care::Route& route);
    Async<void> check_and_work(sql::Connection& session, const care::Route& route, bool found_target) const;

    Draft& draft_;
    Job job_;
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
