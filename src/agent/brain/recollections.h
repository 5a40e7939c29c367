// How a Recollection comes about, and what it says of a store.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"
#include "cluster/model/recollection.h"

namespace pgherd::agent {

// What is recalled after `view` was seen, which shows an initialized cluster and can be trusted.
Recollection recall(Recollection before, const ClusterView& view, const std::string& scope);
// Whether `view` lacks something that was in the store when this was recalled.
bool outdates(const Recollection& recalled, const ClusterView& view);
// Merges two lists of `retain_slots`. The lists do not show which is newer, so every slot is kept. An
// obsolete slot only makes the agent assume that its member is absent and may have data.
void add_slots(std::vector<std::string>& slots, const std::vector<std::string>& more);
// The newer of each record that two members of one cluster recall.
Recollection newest_of(Recollection one, const Recollection& other);
// Tells configurations apart. Empty if there is none.
std::string config_hash(const ClusterView& view);

// The recollection on this member's disk.
class KeptRecollection {
  public:
    // `earlier`: the last text that an agent of this member has kept, also one of an older pgherd. `keep`
    // gets each new one, and must not wait for the disk.
    KeptRecollection(std::string earlier, std::function<void(const std::string&)> keep);

    const Recollection& value() const { return value_; }
    const std::string& text() const { return text_; }
    void set(Recollection value);
    // The record `upgrade` without its secret. It is kept in the same file, but not shown to other members.
    const std::optional<UpgradeRecord>& upgrade() const { return upgrade_; }
    void set_upgrade(std::optional<UpgradeRecord> upgrade);

  private:
    void save();

    Recollection value_;
    std::optional<UpgradeRecord> upgrade_;
    std::string text_;
    std::function<void(const std::string&)> keep_;
};

}  // namespace pgherd::agent
