// Takes over a copy that release 0.3 has made, and has followed with a subscription.
//
// Its own dump says which objects it has, and the subscription where the slot is to be continued. Whatever
// does not match the source is then rebuilt or copied again as usual, and all rows are compared.
#pragma once

#include "steward/import_sql/standing.h"

namespace pgherd::importing {

// Gives the copy its bookkeeping, in one transaction. False if it has no subscription, or the source no slot.
Async<bool> take_over_subscribed_copy(const Transfer& transfer, Session& source, Session& inside,
                                      Database database, Origin origin);
// The slot on the source is not touched.
Async<void> drop_subscription(Session& inside, std::string name);

}  // namespace pgherd::importing
