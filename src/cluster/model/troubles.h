// What needs a person, by topic ("accounts", "slots", "store", …): one sentence that says what is wrong, and
// what to do. Whoever sets a topic erases it when the trouble is over.
#pragma once

#include <map>
#include <string>

namespace pgherd {

using Troubles = std::map<std::string, std::string>;

}  // namespace pgherd
