// Disks that come back with less WAL than they have confirmed: as a scenario says, or at random.
//
// A disk loses the end of its WAL, or goes back to a snapshot. That strikes with a crash of PostgreSQL, of
// one machine, or of all machines, which then return in any order. This is also the operator whom members
// call then.
#pragma once

#include <map>

#include "sim/faults.h"

namespace pgherd::sim {

class DiskLosses {
  public:
    explicit DiskLosses(Cluster cluster) : cluster_(cluster) {}

    // These two take effect when PostgreSQL is down.
    void cut_wal(Server& server, std::size_t records);
    void go_back_to_snapshot(Server& server);
    void snapshot(const Server& server) { snapshots_[server.member()] = server.disk(); }

    void strike_until(Instant until, Dice dice);
    // Discards commits that a member keeps. Only after a real loss, asks for a failover if nobody leads.
    void answer_calls(Faults& faults);
    // No member that may lead has usable data, and they say so. Only a backup can help.
    bool nothing_is_left() const;
    bool has_answered() const { return answered_ != Instant{}; }

  private:
    void strike(Dice& dice);
    void damage(Server& server, Dice& dice);
    void change_wal(Server& server, Then change);
    void power_cycle(Member& member, Dice& dice);

    Cluster cluster_;
    std::map<int, Disk> snapshots_;
    Instant answered_;
};

}  // namespace pgherd::sim
