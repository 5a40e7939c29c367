// Reads the facts of steward/policy/vitals.h. All sessions are the superuser's.
#pragma once

#include <string>
#include <vector>

#include "steward/core/tools.h"
#include "steward/policy/vitals.h"

namespace pgherd::steward {

Async<care::ServerVitals> read_server_vitals(sql::Connection& session);

// One that accepts connections.
struct ListedDatabase {
    std::string oid;
    std::string name;  // the bytes with which to connect
    std::string quoted;
    std::string writes;        // changes when rows are written in it
    std::int64_t created = 0;  // on this member, in epoch seconds; 0 = unknown
};
Async<std::vector<ListedDatabase>> list_open_databases(const Tools& tools);

// A session that gives up on a lock long before it would delay a user. Its owner can make logins to a
// database wait, so the login has a short deadline too.
Async<std::unique_ptr<sql::Connection>> enter_as_guest(const Tools& tools, std::string database);

Async<care::DatabaseVitals> read_database_vitals(const Tools& tools, std::string database);

}  // namespace pgherd::steward
