// The one file that is compiled again after a commit. Keep it small.
#include "lib/version/version.h"

#include <pgherd_commit.h>

namespace pgherd {

std::string_view program_version() {
    return PGHERD_VERSION;
}

std::string_view program_commit() {
    return PGHERD_COMMIT;
}

}  // namespace pgherd
