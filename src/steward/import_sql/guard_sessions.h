// The sessions with which the guard watches the source: see Servers::look() and give_way().
#pragma once

#include <map>
#include <set>
#include <string>

#include "steward/import_sql/transfer.h"

namespace pgherd::importing {

class GuardSessions {
  public:
    explicit GuardSessions(const Transfer& transfer) : transfer_(transfer) {}

    Async<Servers::Look> look();
    Async<void> give_way();

  private:
    Async<Session*> session_in(std::string database);

    const Transfer& transfer_;
    std::map<std::string, Session> sessions_;  // by database
    std::set<std::string> in_the_way_;         // at the last call
};

}  // namespace pgherd::importing
