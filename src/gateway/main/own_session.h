// The gateway's own session on one server. It is opened when it is needed, and
// runs the queries of any number of coroutines one after the other. Equal queries that are waiting for their
// turn run only once, so the logins of a switchover do not queue up behind each other.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/main/settings.h"
#include "lib/eventloop/async.h"
#include "postgres/sql/connection.h"

namespace pgherd::gateway {

// The poolers' role changes its name with its password, and members learn of that at different times.
struct OwnLogins {
    struct Login {
        std::string role;
        std::string password;
        bool operator==(const Login&) const = default;
    };
    Login proven;           // the last that has worked
    std::string announced;  // the role that the leader's steward has named
};

// The server is not running, or not reachable. Other errors do not go away by waiting.
bool is_outage(const Error& error);

class OwnSession {
  public:
    // `settings` and `logins` outlive it.
    OwnSession(Server server, const Settings& settings, OwnLogins& logins)
        : server_(std::move(server)), settings_(settings), logins_(logins) {}

    Async<sql::Table> query(std::string sql, std::vector<std::string> parameters = {});
    // Its application_name tells other gateways whether this one's listeners are in place.
    Async<void> show_ready();
    static std::string application_name(const std::string& gateway, bool ready);

    const Server& server() const { return server_; }
    // Gives whether it has been used since the last call.
    bool take_use() { return std::exchange(used_, false) || !queue_.empty(); }
    void close() { connection_.reset(); }

  private:
    struct Request {
        std::string sql;
        std::vector<std::string> parameters;
        std::optional<Result<sql::Table>> answer = {};
        Notifier changed = {};  // it has become the first, or has its answer
    };

    Async<sql::Table> query_now(std::string sql, std::vector<std::string> parameters);
    Async<void> open();

    Server server_;
    const Settings& settings_;
    OwnLogins& logins_;
    std::unique_ptr<sql::Connection> connection_;
    Error failure_;
    Instant retry_at_;  // until then, all queries get `failure_`
    bool used_ = false;
    std::deque<std::shared_ptr<Request>> queue_;  // the first is running
};

}  // namespace pgherd::gateway
