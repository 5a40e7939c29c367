// The accounts on which the agent depends, which anybody with enough rights can change by SQL.
#pragma once

#include <string>
#include <string_view>

#include "postgres/server/instance.h"

namespace pgherd::postgres {

class Instance::OwnAccounts {
  public:
    explicit OwnAccounts(Instance& server) : server_(server) {}

    // An SQL expression for the observation.
    static std::string_view column();
    // Called after each answer of the server. `seen` is the value of column().
    Async<void> look(Connection& session, std::string seen, const PostgresState& state, Instant deadline);
    // The server has refused a login with these parameters. True: they are changed, and worth another try.
    // `any_database`: the session need not be one of the database that they name.
    Async<bool> locked_out(Error refusal, ConnectionParameters& parameters, bool any_database);
    // The server has refused a statement of this session. True: it has a superuser's rights again.
    Async<bool> regain_rights(Connection& session, Instant deadline);
    // The configuration was read again.
    void reloaded() {}

  private:
    Instance& server_;
};

}  // namespace pgherd::postgres
