// A Recollection as JSON, for the file beside the data directory and for `GET /patroni`.
#pragma once

#include "cluster/model/recollection.h"
#include "lib/json/json.h"

namespace pgherd {

// What cannot be read is not recalled.
Recollection parse_recollection(const JsonObject& object);
JsonObject write_recollection(const Recollection& recalled);

}  // namespace pgherd
