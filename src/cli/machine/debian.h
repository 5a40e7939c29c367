// The services that Debian's packages start on the ports that pgherd needs.
//
// One that is still as its package made it can be disabled. One that somebody uses is an obstacle. Nothing is
// ever deleted.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "platform/adopt/instance.h"

namespace pgherd::machine {

struct DebianServices {
    std::vector<adopt::PlainInstance> empty_instances;
    std::vector<std::string> unused_units;
    std::vector<std::string> obstacles;
    std::set<std::uint16_t> ports;  // on which any of these is listening now
};

// `adopted` is the data directory that will be adopted, if any.
DebianServices find_debian_services(const std::set<std::uint16_t>& needed_ports, const std::string& adopted);
Status disable(const DebianServices& services);

// True if the directory has a database or a relation that initdb did not create, or cannot be read.
bool has_user_data(const std::string& data_dir);
// Whether a file of `name = value` lines sets anything, either in this section or before the first one.
bool sets_anything(const std::string& text, const std::string& section = {});

}  // namespace pgherd::machine
