// The store of a cluster whose members do not run. Each call blocks until it has its answer.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cluster/model/cluster.h"
#include "lib/eventloop/loop.h"
#include "lib/ports/store.h"
#include "platform/local/directory.h"

namespace pgherd::local {

ClusterView view_of(const Snapshot& snapshot);

class IdleStore {
  public:
    static Result<std::unique_ptr<IdleStore>> open(const Directory& directory);

    Result<SnapshotPtr> load();
    // Nothing before the cluster has had its first member.
    Result<std::optional<Record>> config();
    Status swap(Swap swap);

  private:
    template <class T>
    Result<T> wait(auto start);

    EventLoop loop_;
    std::unique_ptr<Store> store_;
};

}  // namespace pgherd::local
