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
    // The server has refused the agent's login. True: it is worth another try.
    Async<bool> locked_out(Error refusal);

  private:
    Instance& server_;
};

}  // namespace pgherd::postgres
