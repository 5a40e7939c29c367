// What `init` and `join` check before they change anything. All obstacles are reported together.
#pragma once

#include <string>
#include <vector>

#include "cli/machine/debian.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

struct Preflight {
    std::vector<std::string> obstacles;  // each with its remedy
    std::vector<std::string> warnings;
    std::string bin_dir;  // of PostgreSQL
    DebianServices debian;

    // Prints the warnings, and fails if there are obstacles.
    Status conclude() const;
};

// `adopted` is the data directory that will become the member's, if any.
Preflight check_machine(const Requirements& needs, const Entry& self, const std::string& data_dir,
                        const std::string& adopted = {});

// etcd accepts a member of the same minor version, or of the next one.
bool etcd_may_join(const std::string& version, const std::string& cluster);

}  // namespace pgherd::machine
