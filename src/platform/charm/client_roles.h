// What `extra-user-roles` asks for, in PostgreSQL's words.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"

namespace pgherd::charm {

struct Powers {
    std::vector<std::string> roles;   // that the user is a member of
    std::vector<std::string> rights;  // on the whole server, as in the cluster document
};

// `asked`: words with commas between, in any case. An unknown one is an error.
Result<Powers> powers_of(std::string_view asked);

}  // namespace pgherd::charm
