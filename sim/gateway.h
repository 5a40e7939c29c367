// A gateway beside one member, as far as the agents know of it. It follows that member's events, and reports
// to every member as if it had sessions there. When a member is about to stop, it is ready a while later:
// mostly at once, sometimes too late, and sometimes it hangs and says nothing for many seconds.
#pragma once

#include <string>
#include <vector>

#include "agent/brain/events.h"
#include "cluster/api/events.h"
#include "sim/gate.h"
#include "sim/peers.h"
#include "sim/postgres/server.h"

namespace pgherd::sim {

class SimGateway {
  public:
    SimGateway(World& world, Dice dice, int member, int members, GatePtr gate, Rest rest,
               const agent::Events& events);
    void read_events();

  private:
    struct Recipient {
        bool stops = false;
        bool ready = false;
        bool prepares = false;
        bool prepared = false;
        std::uint64_t changes = 0;  // of `stops`
    };

    void follow_snapshot();
    void prepare(int member, bool announced);
    void drain(int member);
    void report(int member);
    void report_to_all();
    void report_regularly();
    void after(Duration delay, std::function<void()> then);

    World& world_;
    Dice dice_;
    int member_;
    GatePtr gate_;
    Rest rest_;
    const agent::Events& events_;
    std::string last_id_;
    api::ClusterSnapshot snapshot_;
    std::vector<Recipient> recipients_;
    bool hangs_ = false;
};

}  // namespace pgherd::sim
