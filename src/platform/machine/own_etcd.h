// Runs this machine's member of etcd, and carries out the steps of etcd_plan.h through etcd's API.
//
// Each epoch has its own directory below kEtcdDir, so data from before a recovery is never started again.
#pragma once

#include <string>

#include "cluster/store_etcd/gateway.h"
#include "lib/ports/log.h"
#include "platform/roster/etcd_plan.h"
#include "steward/core/services.h"

namespace pgherd::machine {

class OwnEtcd {
  public:
    OwnEtcd(EventLoop& loop, Log& log, Entry self);

    // Has the supervisor run etcd if this machine is a member in the roster's epoch. It needs no quorum.
    Async<void> supervise(Roster roster);
    // Lists etcd's current members. Fails without a quorum.
    Async<EtcdMembers> members();
    Async<void> take_step(Roster roster, EtcdMembers members, Names unreachable);
    Async<void> restart();
    asio::awaitable<bool> votes();
    // Such as NOSPACE. Empty if there is none, or if etcd does not answer.
    asio::awaitable<std::string> alarm();

  private:
    Async<JsonObject> call(std::string path, JsonObject body, etcd::Repeat repeat);
    // Calls this machine's etcd, and no other.
    Async<JsonObject> call_own(std::string path, JsonObject body);
    Status configure(const Roster& roster, const EtcdMembers& members) const;
    Async<void> discard();

    Log& log_;
    const Entry self_;
    etcd::Gateway cluster_;
    HttpClient local_;
    steward::Services services_;
    std::string running_;  // the configuration file with which the supervisor was told to run it
};

}  // namespace pgherd::machine
