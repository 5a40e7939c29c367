// With two sites, the database records which accounts were applied to it last, in the comment on the
// replication role. That is replicated with the changes themselves, so a site that is promoted can tell
// whether it would undo some that it has never heard of.
#pragma once

#include <string>

#include "steward/core/situation.h"
#include "steward/core/tools.h"

namespace pgherd::steward {

class AppliedAccounts {
  public:
    explicit AppliedAccounts(const Tools& tools) : tools_(tools) {}

    // Called before the primary's accounts are changed. False if they must be left as they are.
    Async<bool> record(const JsonObject& config);
    bool confirmed() const { return !recorded_.empty(); }
    void forget() { recorded_.clear(); }

  private:
    const Tools& tools_;
    std::string recorded_;
};

}  // namespace pgherd::steward
