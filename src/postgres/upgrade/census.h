// Counts the objects that determine how long pg_upgrade takes, and how many locks and how much space it
// needs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/eventloop/async.h"
#include "postgres/sql/connection.h"

namespace pgherd::postgres::upgrade {

// Of one database, without the system catalogs.
struct Census {
    std::uint64_t tables = 0;
    std::uint64_t relations = 0;  // tables, indexes, TOAST tables, sequences and views
    std::uint64_t large_objects = 0;
    std::string tablespace;  // the OID of the one that holds its catalogs
};

Async<Census> take_census(sql::Connection& database, Instant deadline);
Census total(const std::vector<Census>& databases);
// The most locks that pg_upgrade holds at once if it works on `jobs` databases in parallel.
std::uint64_t locks_needed(const std::vector<Census>& databases, unsigned jobs);

}  // namespace pgherd::postgres::upgrade
