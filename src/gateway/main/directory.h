// Answers the sessions' questions about users from the server that each is bound for, so that a new password
// or rule takes effect at the gateway when it does there. An application's gateway answers from its own
// files, and leaves the rules to the server.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "gateway/main/own_session.h"
#include "gateway/session/accounts.h"
#include "lib/eventloop/worker.h"

namespace pgherd::gateway {

class Directory : public Accounts {
  public:
    // All three outlive it, and may change. `changed` is called when trouble() or unreachable_since() has.
    Directory(EventLoop& loop, const Settings& settings, const Restrictions& from,
              std::function<void()> changed)
        : loop_(loop),
          settings_(settings),
          from_(from),
          changed_(std::move(changed)),
          resolver_(loop, "resolver") {}

    void look_up(Server server, Applicant applicant, std::function<void(Outcome<Account>)> done) override;

    // The rest is for the main thread.
    std::shared_ptr<OwnSession> session_on(const Server& server);
    // Whether the gateway's own session works on this server.
    Async<void> probe(Server server);
    // Why the latest attempt has failed on a server that is running; empty if it has not.
    const std::string& trouble() const { return trouble_; }
    // When the attempts to reach this member's server began to fail; the far future if the latest has not.
    Instant unreachable_since(const std::string& member) const;
    void learn_login(std::string role) { logins_.announced = std::move(role); }
    // Closes the sessions that were not used since the last call, except that on this member.
    void close_unused(const std::string& kept_member);

  private:
    struct Desk {
        OwnSession session;
        std::string loaded = {};  // when the server last read its configuration
        std::shared_ptr<const HbaRules> rules = {};
        bool has_patterns = false;  // the server takes "/…" for a regular expression
        Instant unreachable_since = Instant::max();
    };
    struct Role {
        std::string stored_password;
        std::shared_ptr<const HbaRules> rules;
        bool being_imported = false;  // the database that it asks for
    };

    std::shared_ptr<Desk> desk_for(const Server& server);
    asio::awaitable<Outcome<Account>> decide(Server server, Applicant applicant);
    Async<Role> read_role(Desk& desk, std::string user, std::string database);
    Async<void> read_rules(Desk& desk, std::string loaded);
    static Async<Memberships> read_memberships(Desk& desk, const HbaRules& rules, const Startup& startup);
    Async<void> try_session(Desk& desk);
    void note(Desk& desk, Instant began, const Status& outcome);

    EventLoop& loop_;
    const Settings& settings_;
    const Restrictions& from_;
    std::function<void()> changed_;
    OwnLogins logins_;
    std::map<std::string, std::shared_ptr<Desk>> desks_;  // by member
    std::string trouble_;
    Worker resolver_;  // of clients' addresses, whose name servers may be slow
};

}  // namespace pgherd::gateway
