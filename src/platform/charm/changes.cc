#include "platform/charm/changes.h"

namespace pgherd::charm {

void tell(Changes& changes, const Relation& relation, bool application, const Bag& values) {
    const Bag& present = application ? relation.own : relation.own_unit;
    BagChange change{.relation = relation.key(), .application = application, .values = {}};
    for (const auto& [key, value] : values)
        if (value_in(present, key) != value) change.values[key] = value;
    if (!change.values.empty()) changes.bags.push_back(std::move(change));
}

}  // namespace pgherd::charm
