// What the charm offers to observe it: relations that only need to be told something.
#pragma once

#include "platform/charm/changes.h"
#include "platform/charm/facts.h"

namespace pgherd::charm {

// metrics-endpoint, grafana-dashboard, logging, s3-parameters (the request for a bucket).
void make_offers(const Facts& facts, Changes& changes);

}  // namespace pgherd::charm
