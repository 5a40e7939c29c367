// The roster's record in etcd.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"
#include "lib/ports/store.h"
#include "platform/roster/messages.h"

namespace pgherd::machine {

inline constexpr Duration kEtcdPatience = std::chrono::seconds(3);

std::string agents_prefix(const std::string& scope);
// It is outside the agents' prefix, so they neither read nor delete it.
std::string roster_prefix(const std::string& scope);

Async<SnapshotPtr> load_records(Store& store);
Async<Revision> swap_record(Store& store, Swap swap);

class Registry {
  public:
    static Result<Registry> open(EventLoop& loop, const StoreConfig& store, const ClusterKeys& keys);

    // Applies `change` to the current roster, and returns the result. `change` runs again if somebody else
    // was faster, or if the outcome of the write is unknown. `known` replaces a missing or older record.
    using Change = std::function<Status(Roster&)>;
    Async<Roster> update(Roster known, Change change = {});
    [[nodiscard]] std::unique_ptr<Watch> watch(Store::Seen seen) { return store_->watch(std::move(seen)); }

  private:
    Registry(std::unique_ptr<Store> store, std::string key)
        : store_(std::move(store)), key_(std::move(key)) {}

    std::unique_ptr<Store> store_;
    std::string key_;
};

}  // namespace pgherd::machine
