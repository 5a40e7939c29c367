#include "cluster/spec/care_mark.h"

#include <fmt/format.h>

#include "cluster/spec/cluster_document.h"
#include "lib/base/hash.h"
#include "lib/json/difference.h"
#include "lib/json/fields.h"

namespace pgherd {

std::string care_mark(const JsonObject& config) {
    return fmt::format("{:016x}",
                       hash_of(without_hashes(to_text(sorted_keys(object_or_empty(config, "pgherd"))))));
}

}  // namespace pgherd
