// Finds out from the catalogs what a data file belongs to.
//
// Dropped and uncommitted relations and crashes leave files that belong to nothing, and that may differ
// between members.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "steward/core/tools.h"

namespace pgherd::steward {

struct FileOwner {
    bool exists = false;
    bool logged = true;
    std::string name;  // "table public.t in database shop"
};

// By path. A path is left out if its database cannot be asked at the moment. `home` is a session in any
// database.
Async<std::map<std::string, FileOwner>> find_file_owners(const Tools& tools, sql::Connection& home,
                                                         std::vector<std::string> paths);

}  // namespace pgherd::steward
