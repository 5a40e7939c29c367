// The roster's record in etcd.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "lib/eventloop/async.h"
#include "lib/eventloop/loop.h"
#include "lib/ports/store.h"
#include "platform/machine/home.h"

namespace pgherd::machine {

inline constexpr Duration kEtcdPatience = std::chrono::seconds(3);

std::string agents_prefix(const std::string& scope);
// It is outside the agents' prefix, so they neither read nor delete it.
std::string roster_prefix(const std::string& scope);

Async<SnapshotPtr> load_records(Store& store);
Async<Revision> swap_record(Store& store, Swap swap);

class Registry {
  public:
    // `home` must outlive it. The keys in it may be replaced at any time.
    static Result<Registry> open(EventLoop& loop, const Home& home);

    // Applies `change` to the current roster, and returns the result. `change` runs again if somebody else
    // was faster, or if the outcome of the write is unknown. This machine's copy replaces a missing or older
    // record.
    using Change = std::function<Status(Roster&)>;
    Async<Roster> update(Change change = {});
    [[nodiscard]] std::unique_ptr<Watch> watch(Store::Seen seen) { return store_->watch(std::move(seen)); }

  private:
    Registry(std::unique_ptr<Store> store, const Home& home) : store_(std::move(store)), home_(&home) {}

    std::unique_ptr<Store> store_;
    const Home* home_;
};

}  // namespace pgherd::machine
