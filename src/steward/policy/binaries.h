// What to do about services that still run a binary which has been replaced.
//
// A service is restarted automatically only if that is known to harm nobody. All others are reported, with
// the command that restarts them.
#pragma once

#include <string>
#include <vector>

namespace pgherd::care {

struct OutdatedService {
    std::string name;
    bool has_children = false;
};

struct BinaryFacts {
    std::vector<OutdatedService> services;  // also those of other members with the same supervisor
    bool supervisor_outdated = false;
    bool under_systemd = false;
    std::string service_prefix;
    std::string supervisor_socket;
};

struct BinaryPlan {
    std::vector<std::string> restart;
    std::string warning;  // empty if nothing is left for an administrator
    std::string hint;
};

BinaryPlan plan_for_binaries(const BinaryFacts& facts);

}  // namespace pgherd::care
