// The hosts of a libpq connection string, one by one.
//
// libpq tries several hosts in turn: one that never answers would hide that its neighbour has been the
// primary all along. So the string is split, and connect.h tries all hosts side by side.
#pragma once

#include <string>
#include <vector>

#include "postgres/sql/connection.h"

namespace pgherd::writes {

struct HostSettings {
    std::string label;  // "10.0.0.1:5432", for people
    sql::ConnectionParameters parameters;
};

// Splits `dsn` (keywords or a URI). What it leaves open is set so that a broken connection shows quickly:
// target_session_attrs=read-write, tcp_user_timeout=1000 ms, keepalives of 1 s.
Result<std::vector<HostSettings>> split_hosts(const std::string& dsn);

}  // namespace pgherd::writes
