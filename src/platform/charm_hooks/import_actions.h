// The actions of an import. A unit runs no hook during an action, so none of them waits for the copy.
#pragma once

#include "platform/charm_hooks/action_call.h"

namespace pgherd::juju {

Result<Results> start_import(Call& call);
Result<Results> import_status(Call& call);
Result<Results> cut_over(Call& call);
Result<Results> cancel_import(Call& call);

}  // namespace pgherd::juju
