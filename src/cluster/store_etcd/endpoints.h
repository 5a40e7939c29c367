// Which of etcd's servers a client uses.
//
// A fixed list is tried in turn. A hosts file is for an etcd on the members' own machines, where the next
// server in turn may have died together with the primary, and its timeout would delay the failover. So after
// a failure all servers are probed at once, and the client returns to the first as soon as that works.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/model/agent_config.h"
#include "lib/eventloop/watched_files.h"

namespace pgherd::etcd {

class Endpoints {
  public:
    // Tells, later, whether this server has served a linearizable read.
    using Probe = std::function<void(const Endpoint&, std::function<void(bool)>)>;
    Endpoints(EventLoop& loop, const StoreConfig& config, Probe probe, Then on_moved);

    const std::vector<Endpoint>& all() const { return all_; }
    std::size_t size() const { return all_.size(); }
    const Endpoint& current() const { return current_; }
    // Calls `then` when current() is worth another attempt, which may be at once.
    void leave(const Endpoint& failed, Then then);

  private:
    void read_hosts();
    void move_to(const Endpoint& endpoint);
    void search();
    void release_waiting();
    void return_to_first();

    Clock& clock_;
    Probe probe_;
    Then on_moved_;
    std::vector<Endpoint> all_;
    Endpoint current_;
    std::size_t turn_ = 0;
    std::string hosts_file_;
    WatchedFiles hosts_watch_;
    std::vector<Then> waiting_;  // for the search
    std::uint64_t found_ = 0;    // counts the searches that have succeeded
    Timer release_timer_;
    Timer return_timer_;
};

}  // namespace pgherd::etcd
