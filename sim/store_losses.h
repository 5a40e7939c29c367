// The store loses everything, or is restored from a backup: as a scenario says, or at random.
//
// A restore that nobody can notice is beyond any algorithm (README.md). So a random run restores only a
// backup that every member can tell from what it recalls, or one with the present leader, synchronous set and
// settings.
#pragma once

#include <vector>

#include "sim/faults.h"
#include "sim/store/sim_store.h"

namespace pgherd::sim {

class StoreLosses {
  public:
    StoreLosses(Cluster cluster, StoreServer& store) : cluster_(cluster), store_(store) {}

    void snapshot() { backups_.push_back(store_.backup()); }
    void restore(bool bumped) { go_back_to(backups_.back(), bumped); }
    void empty() { go_back_to({}, false); }

    // In one of four runs. It has dice of its own, so that the other runs are as they were without it.
    void strike_until(Instant until, Dice dice);
    // The operator asks for a failover where the members rightly wait for one, and removes data of which
    // nobody can tell any more that it has missed an upgrade.
    void answer_calls(Faults& faults);

  private:
    void next(Instant until, Dice dice);
    void strike(Dice& dice);
    void go_back_to(const StoreServer::Backup& backup, bool bumped);
    bool changes_nothing(const Snapshot& backup);
    bool everybody_can_tell(const Snapshot& backup) const;

    Cluster cluster_;
    StoreServer& store_;
    std::vector<StoreServer::Backup> backups_;
    Instant answered_;
};

// Leaves the file that an older pgherd would have kept.
void keep_names_only(Member& member);

}  // namespace pgherd::sim
