// The cluster's objects in the Kubernetes API as this client has seen them, and the snapshot that follows.
//
// ObjectCache keeps the newest version of each object that any answer has shown, with its records; to read
// them, the version before it is needed. ClusterObjects is one consistent state: the lists, or the lists with
// all changes since.
//
// The revision of a snapshot is how far the records' own kind of objects has been seen. Members are pods,
// whose changes arrive on another stream; their revisions are never above that. A record whose lease has
// ended is not there, whether it has been cleared away yet or not.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/kube_api/objects.h"
#include "cluster/store_kube/layout.h"
#include "cluster/store_kube/marks.h"
#include "lib/ports/store.h"

namespace pgherd::kube {

enum class Kind { main, pod, lease };
constexpr std::size_t index(Kind kind) {
    return static_cast<std::size_t>(std::to_underlying(kind));
}

struct CachedObject {
    Object object;
    Reading reading;
};
using CachedObjectPtr = std::shared_ptr<const CachedObject>;

class ObjectCache {
  public:
    explicit ObjectCache(const Layout& layout) : layout_(layout) {}

    CachedObjectPtr learn(Kind kind, Object object);
    CachedObjectPtr latest(Kind kind, const std::string& name) const;
    void forget(Kind kind, const std::string& name);

  private:
    const Layout& layout_;
    std::map<std::pair<Kind, std::string>, CachedObjectPtr> known_;
};

// A record, and the object that holds it.
struct Place {
    Kind kind;
    std::string object;
    std::string key;
    LeaseId lease;
};

class ClusterObjects {
  public:
    // `lease_objects`: leases are objects of a kind of their own.
    ClusterObjects(const Layout& layout, ObjectCache& cache, bool lease_objects)
        : layout_(layout), cache_(cache), lease_objects_(lease_objects) {}

    void replace(Kind kind, ObjectList list);
    void apply(Kind kind, const Event& event);
    void clear();
    // Each kind has been listed.
    bool complete() const;

    SnapshotPtr snapshot() const;
    bool has_lease(LeaseId lease) const { return leases_.contains(lease); }
    const std::map<LeaseId, CachedObjectPtr>& leases() const { return leases_; }
    const CachedObject* main_object(const std::string& name) const;
    Revision revision() const { return Revision(positions_.at(0)); }
    // Records of a lease; of any lease that has ended when none is named.
    std::vector<Place> places(LeaseId lease) const;

  private:
    bool ended(const CachedObject& known, const Item& item) const;
    void add(Kind kind, const CachedObjectPtr& known);
    void remove(Kind kind, const std::string& name);
    std::map<std::string, CachedObjectPtr>& objects(Kind kind) { return kind == Kind::pod ? pods_ : main_; }

    const Layout& layout_;
    ObjectCache& cache_;
    bool lease_objects_;
    std::map<std::string, CachedObjectPtr> main_;
    std::map<std::string, CachedObjectPtr> pods_;
    std::map<LeaseId, CachedObjectPtr> leases_;
    std::vector<std::int64_t> positions_ = {0, 0, 0};  // by kind
};

}  // namespace pgherd::kube
