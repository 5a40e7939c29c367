// An operator who asks for one major upgrade after another, and sometimes cancels (`--upgrades`).
//
// A phase lasts a second or less, and the faults of a run would seldom meet it. So they also strike when the
// phase changes, and in most runs only then.
#pragma once

#include "sim/faults.h"

namespace pgherd::sim {

class UpgradeOperator {
  public:
    UpgradeOperator(Cluster cluster, Faults& faults, Dice dice)
        : cluster_(cluster), faults_(faults), dice_(dice) {}
    void start(Instant until);

  private:
    void soon(Duration longest, std::function<void()> then);
    int anybody() { return static_cast<int>(dice_.below(cluster_.members.size())); }
    void ask();
    void disturb();

    Cluster cluster_;
    Faults& faults_;
    Dice dice_;
    Instant until_;
};

// At the REST API of this member, for the version after the one that it has.
void ask_for_upgrade(Faults& faults, const Server& at, bool check_only);

}  // namespace pgherd::sim
