// What an agent has to do with etcd beside using it as a Store: it keeps the database from filling up
// (room.h), and looks for a Patroni that uses the same etcd through the API v2.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/store_etcd/gateway.h"
#include "cluster/store_etcd/room.h"
#include "lib/ports/log.h"

namespace pgherd::etcd {

class Caretaker {
  public:
    Caretaker(EventLoop& loop, const StoreConfig& config, Log& log);

    // Looks at the database from time to time, as long as `in_charge` says so. `warn` gets what an
    // administrator must do, and an empty text when that is over.
    void start(std::function<bool()> in_charge, std::function<void(std::string)> warn);
    // The members that have a record under `prefix` in the API v2, which has other keys than v3. None if
    // etcd does not serve that API or does not answer.
    void members_in_v2(const std::string& prefix, Instant deadline,
                       std::move_only_function<void(std::vector<std::string>)> done);

  private:
    void look();
    void see(const Room& room);
    void compact(std::int64_t revision);
    void ask_for_alarms(std::string otherwise);
    void tell(std::string warning);
    void look_in(Duration time);

    Clock& clock_;
    Log& log_;
    const bool may_compact_;
    Gateway gateway_;
    Compactions compactions_;
    std::function<bool()> in_charge_;
    std::function<void(std::string)> warn_;
    std::string warning_;
    std::string compaction_failure_;
    Timer next_look_;
    Timer next_question_;  // about an alarm; a whole look could compact the history again
    Scope scope_;
};

}  // namespace pgherd::etcd
