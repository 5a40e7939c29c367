// Reads the relations of this unit with Juju's tools.
//
// Each endpoint is asked for its relations. `goal-state` would name all in one call, but it leaves out those
// that come through an offer.
#pragma once

#include <string>
#include <vector>

#include "platform/charm/facts.h"
#include "platform/charm_hooks/hook_tools.h"

namespace pgherd::juju {

// Sets `peers` and `relations` of the facts, which name the unit and its model and say whether it leads.
// `breaking`: the key of a relation to leave out. Gives a sentence for each relation that Juju lists but
// cannot read any more.
Result<std::vector<std::string>> read_relations(HookTools& tools, const std::string& breaking,
                                                charm::Facts& facts);

// The texts of an object that a tool has printed.
charm::Bag to_bag(const Json& json);

}  // namespace pgherd::juju
