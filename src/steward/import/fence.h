// Stops all writes to the source's databases, also those of superusers, by refusing new sessions and ending
// the others. The import's own sessions and the source's other subscribers stay.
#pragma once

#include <string>
#include <vector>

#include "steward/import/session.h"
#include "steward/import_plan/record.h"

namespace pgherd::importing {

class Fence {
  public:
    // The import's sessions have names that begin with `application`. To close or open, `session` must be in
    // a database that is not imported.
    Fence(Session& session, const Record& record, const std::string& application);

    // None if the importing role may end all of the current sessions.
    Async<std::optional<api::ImportFinding>> find_obstacle();
    // Afterwards nothing can commit in these databases.
    Async<void> close();
    Async<void> check_closed();
    Async<void> open();

  private:
    Async<void> await_logins();
    Async<void> end_sessions();

    Session& session_;
    std::string databases_;  // an SQL array
    std::string sessions_;   // a FROM clause with those that must end
    std::string close_;
    std::string open_;
};

}  // namespace pgherd::importing
