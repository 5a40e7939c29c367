// Turns spec.import into orders for the primary's steward.
//
// The operator remembers nothing: the ID of an order says which spec it came from. A refused import is
// checked again each minute. One that has failed, and a cut-over, get one attempt for each generation of the
// spec.
#pragma once

#include "platform/operator/plan.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {

// An import or a cut-over begins only if nothing else in `plan` is pending.
void plan_import(const Observed& observed, const ImportWish& wish, Plan& plan);
// For status.import. Empty if the spec has none.
JsonObject import_status(const Observed& observed);

}  // namespace pgherd::kube_operator
