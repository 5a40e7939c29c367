// The watches of one store: streams of objects, their common state, and leases that end.
//
// The streams run while anybody watches. Clients that watch also end leases: when one has not been renewed
// for its time to live, it is read once more and, if it is still the same, deleted in that very version. So a
// frozen watch cannot end a lease by mistake, and all clients see the same end. From then on its records
// count as deleted; they are removed afterwards.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "cluster/kube_api/stream.h"
#include "cluster/store_kube/cluster_objects.h"
#include "cluster/store_kube/lease_ages.h"
#include "cluster/store_kube/leases.h"
#include "lib/ports/store.h"

namespace pgherd::kube {

class Watches {
  public:
    Watches(EventLoop& loop, Api& api, Writer& writer, Leases& leases, ObjectCache& cache,
            const Layout& layout);
    ~Watches();

    std::unique_ptr<Watch> add(Store::Seen seen);
    bool active() const { return !watchers_.empty(); }
    // There are watchers, and no stream is interrupted.
    bool showing() const;
    const ClusterObjects& cluster() const { return cluster_; }
    // Reports an object that a call has read, before the stream shows it.
    void show(Kind kind, const Object& object);
    // This version exists. A stream that does not show it soon is frozen and is begun again.
    void expect(Kind kind, std::int64_t version);
    // Tells whether the API has answered a request that was sent at `asked`.
    void answered(bool works, Instant asked);

    // Takes the records of a lease away; of all that have ended when none is named.
    asio::awaitable<void> clear_records(std::vector<Place> places, Instant deadline);
    // Called with each change of a record that is taken away.
    std::function<void(Draft&, const CachedObject* base, const std::string& key)> on_cleared;

  private:
    struct Watcher;
    class Handle;

    void start();
    void stop();
    void listed(Kind kind, ObjectList list);
    void happened(Kind kind, const Event& event);
    void interrupted(const Error& error);
    void note_leases(Kind kind);
    void note_lock();
    void note_lease(const Object& object);
    void plan_report();
    void report();
    void plan_end();
    void plan_tidy();
    asio::awaitable<Result<std::optional<Draft>>> judge_cleared(const CachedObject* base, std::string write,
                                                                Place place);
    asio::awaitable<void> check_end(LeaseId lease);
    asio::awaitable<void> end_lock(LeaseId lease, Instant deadline);
    void expect_news(Kind kind);
    asio::awaitable<Result<std::string>> sign_now(LeaseId lease, Instant deadline);
    void remove(const Watcher* watcher);

    EventLoop& loop_;
    Api& api_;
    Writer& writer_;
    Leases& leases_;
    const Layout& layout_;
    ClusterObjects cluster_;
    LeaseAges ages_;
    std::vector<std::shared_ptr<Stream>> streams_;  // by kind
    std::vector<std::shared_ptr<Watcher>> watchers_;
    LeaseId lock_lease_;  // of a leader of Patroni's
    bool report_planned_ = false;
    bool checking_ = false;
    Instant not_before_;
    Timer end_timer_;
    Timer tidy_timer_;
    std::shared_ptr<Watches*> self_;  // as long as it lives
    Scope scope_;
};

}  // namespace pgherd::kube
