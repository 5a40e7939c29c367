#include "cluster/store_kube/store_kube.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <boost/asio/use_awaitable.hpp>
#include <fmt/format.h>

#include "cluster/kube_api/access.h"
#include "cluster/kube_api/api.h"
#include "cluster/store_kube/cluster_objects.h"
#include "cluster/store_kube/leases.h"
#include "cluster/store_kube/routing.h"
#include "cluster/store_kube/watches.h"
#include "cluster/store_kube/writer.h"
#include "lib/base/environment.h"
#include "lib/eventloop/spawn.h"
#include "lib/http/tls.h"
#include "lib/http/url.h"

namespace pgherd {

namespace {

using namespace kube;

constexpr Duration kTidyLimit = std::chrono::seconds(1);
constexpr Duration kRelabelLimit = std::chrono::seconds(5);

class KubeStore final : public Store {
  public:
    KubeStore(EventLoop& loop, const KubernetesConfig& config, Access access, std::string scope,
              std::string self);

    void load(Instant deadline, Done<SnapshotPtr> done) override;
    std::unique_ptr<Watch> watch(Seen seen) override { return watches_.add(std::move(seen)); }
    void swap(Swap swap, Instant deadline, Done<Revision> done) override;
    void grant(Duration ttl, Instant deadline, Done<LeaseId> done) override;
    void keep(LeaseId lease, Instant deadline, Done<Duration> done) override;
    void revoke(LeaseId lease, Instant deadline, Done<void> done) override;
    std::string describe() const override { return api_.describe(); }

  private:
    // Runs `work()` from the loop and hands its result to `done`, with `what` in front of an error.
    template <class T, class Work>
    void run(std::string what, Work work, Done<T> done);

    asio::awaitable<Result<ClusterObjects>> read_all(Instant deadline);
    asio::awaitable<Result<SnapshotPtr>> read_snapshot(Instant deadline);
    asio::awaitable<Result<Revision>> write(Swap swap, Instant deadline);
    asio::awaitable<Status> end_lease(LeaseId lease, Instant deadline);
    asio::awaitable<Result<Kind>> kind_of(const std::string& key, Instant deadline);
    asio::awaitable<Result<std::optional<Draft>>> judge(const Swap& swap, Kind kind, Instant deadline,
                                                        const CachedObject* base, bool fresh,
                                                        std::string write);
    // Whether the record is there, its lease included.
    asio::awaitable<Result<bool>> is_there(const Item& item, bool fresh, Instant deadline);
    Revision revision_of(Kind kind, const CachedObjectPtr& known);
    void route(Draft& draft, const CachedObject* base, const std::optional<std::string>& leader) const;
    std::string leader() const;  // as far as is known; empty: nobody
    bool holds_lock(const std::string& member) const;
    asio::awaitable<void> lead_no_clients_to(std::string member);
    asio::awaitable<void> mark_unready(std::string member);

    EventLoop& loop_;
    KubernetesConfig config_;
    std::string self_;
    Layout layout_;
    Api api_;
    ObjectCache cache_;
    Writer writer_;
    Leases leases_;
    Watches watches_;
    std::string own_pod_;  // its uid, from when it was first seen
    Revision newest_;      // of the records' kind of objects that any answer has shown
    Scope scope_;
};

KubeStore::KubeStore(EventLoop& loop, const KubernetesConfig& config, Access access, std::string scope,
                     std::string self)
    : loop_(loop),
      config_(config),
      self_(std::move(self)),
      layout_(config, std::move(scope)),
      api_(loop, std::move(access), config),
      cache_(layout_),
      writer_(loop, api_, layout_, cache_),
      leases_(loop, writer_, cache_, layout_, config_, self_),
      watches_(loop, api_, writer_, leases_, cache_, layout_) {
    api_.on_answer = [this](bool works, Instant asked) { watches_.answered(works, asked); };
    leases_.on_written = [this](std::int64_t version) { watches_.expect(leases_.kind(), version); };
    leases_.on_lock = [this](Draft& draft, const CachedObject* base, const std::string& leader) {
        route(draft, base, leader);
    };
    watches_.on_cleared = [this](Draft& draft, const CachedObject* base, const std::string& key) {
        if (key == "leader") route(draft, base, std::nullopt);
        if (pod_of(key)) draft.labels = role_labels(config_, std::nullopt, false);
    };
}

// A coroutine that waits for an answer is never resumed, because the API object is destroyed with the store.
template <class T, class Work>
void KubeStore::run(std::string what, Work work, Done<T> done) {
    auto perform = [](std::string text, Work inner, Done<T> finish) -> asio::awaitable<void> {
        Result<T> result = co_await inner();
        if (!result) result = std::unexpected(with_context(std::move(result).error(), text));
        finish(std::move(result));
    };
    loop_.post(scope_.bind(
        [this, perform, what = std::move(what), work = std::move(work), done = std::move(done)]() mutable {
            spawn(loop_, perform(std::move(what), std::move(work), std::move(done)));
        }));
}

// --- reading -----------------------------------------------------------------------------------------------

// Leases are read after the records that hang on them.
asio::awaitable<Result<ClusterObjects>> KubeStore::read_all(Instant deadline) {
    ClusterObjects cluster(layout_, cache_, leases_.kind() == Kind::lease);
    for (const Kind kind : {Kind::pod, Kind::main, Kind::lease}) {
        if (kind == Kind::lease && leases_.kind() != Kind::lease) continue;
        auto list = co_await writer_.list(kind, deadline);
        if (!list) co_return std::unexpected(std::move(list).error());
        cluster.replace(kind, std::move(*list));
    }
    newest_ = std::max(newest_, cluster.revision());
    co_return cluster;
}

asio::awaitable<Result<SnapshotPtr>> KubeStore::read_snapshot(Instant deadline) {
    auto cluster = co_await read_all(deadline);
    if (!cluster) co_return std::unexpected(std::move(cluster).error());
    co_return cluster->snapshot();
}

void KubeStore::load(Instant deadline, Done<SnapshotPtr> done) {
    auto work = [this, deadline] { return read_snapshot(deadline); };
    run<SnapshotPtr>("cannot read the store", std::move(work), std::move(done));
}

// --- writing -----------------------------------------------------------------------------------------------

// A member's record is kept in its pod, if the cluster has one of that name. When the pod was replaced but
// the old member still runs on a node that is cut off, it must not write for its successor.
asio::awaitable<Result<Kind>> KubeStore::kind_of(const std::string& key, Instant deadline) {
    const auto pod = pod_of(key);
    if (!pod) co_return Kind::main;
    CachedObjectPtr known = cache_.latest(Kind::pod, *pod);
    if (!known) {
        auto got = co_await writer_.get(Kind::pod, *pod, deadline);
        if (!got) co_return std::unexpected(std::move(got).error());
        known = std::move(*got);
    }
    if (!known || !layout_.belongs(known->object.labels)) co_return Kind::main;
    if (*pod == self_) {
        if (own_pod_.empty()) own_pod_ = known->object.uid;
        if (own_pod_ != known->object.uid)
            co_return fail(ErrorCode::denied, fmt::format("pod \"{}\" has been replaced", *pod));
    }
    co_return Kind::pod;
}

asio::awaitable<Result<bool>> KubeStore::is_there(const Item& item, bool fresh, Instant deadline) {
    const LeaseId lease = item.record.lease;
    if (lease == LeaseId() || item.foreign_lease) co_return true;
    if (!fresh && watches_.cluster().has_lease(lease)) co_return true;
    co_return co_await leases_.lives(lease, deadline);
}

std::string KubeStore::leader() const {
    const CachedObjectPtr known = cache_.latest(Kind::main, layout_.leader_object());
    const auto found = known ? known->reading.items.find("leader") : Items::const_iterator();
    return known && found != known->reading.items.end() ? found->second.record.value : std::string();
}

// If the lock was not read yet, the member is believed.
bool KubeStore::holds_lock(const std::string& member) const {
    return !cache_.latest(Kind::main, layout_.leader_object()) || leader() == member;
}

// A leader whose lock was taken before its lease had ended may be unable to change the labels of its pod. It
// sets them anew with its next record.
asio::awaitable<void> KubeStore::lead_no_clients_to(std::string member) {
    const CachedObjectPtr pod = cache_.latest(Kind::pod, member);
    if (!pod || !layout_.belongs(pod->object.labels)) co_return;
    // NOLINTNEXTLINE(*-capturing-lambda-coroutines): each call is awaited while the lambda lives
    auto judge = [this](const CachedObject* base, bool,
                        const std::string& write) -> asio::awaitable<Result<std::optional<Draft>>> {
        if (!base) co_return std::nullopt;
        Draft draft;
        draft.annotations = change_of(&base->object, base->reading, nullptr, {}, write);
        draft.labels = role_labels(config_, std::nullopt, false);
        co_return draft;
    };
    static_cast<void>(co_await writer_.change(Kind::pod, member, judge, loop_.clock().now() + kRelabelLimit));
    co_await mark_unready(std::move(member));
}

// The poolers' Service has every pod that is ready, and Kubernetes takes most of a minute to give up a lost
// node. This does at once what it would do then. A kubelet that lives puts it right.
asio::awaitable<void> KubeStore::mark_unready(std::string member) {
    const JsonObject condition{{"type", "Ready"},
                               {"status", "False"},
                               {"reason", "LeaderReplaced"},
                               {"message", "No member was receiving heartbeats from this leader"}};
    const JsonObject patch{{"status", JsonObject{{"conditions", boost::json::array{condition}}}}};
    static_cast<void>(co_await api_.call(
        {.method = "PATCH",
         .path = fmt::format("/api/v1/namespaces/{}/pods/{}/status", api_.name_space(), member),
         .body = to_text(patch),
         .patch = Patch::strategic},
        loop_.clock().now() + kRelabelLimit));
}

// The change of the lock also leads clients to the new leader.
void KubeStore::route(Draft& draft, const CachedObject* base,
                      const std::optional<std::string>& leader) const {
    if (!layout_.endpoints()) return;
    const Json present = base ? base->object.subsets : Json();
    if (!leader) {
        draft.subsets = no_addresses(present);
        return;
    }
    const CachedObjectPtr pod = cache_.latest(Kind::pod, *leader);
    draft.subsets =
        leader_addresses(config_, api_.name_space(), present,
                         *leader == self_ ? config_.pod_ip : std::string(), pod ? &pod->object : nullptr);
}

asio::awaitable<Result<std::optional<Draft>>> KubeStore::judge(const Swap& swap, Kind kind, Instant deadline,
                                                               const CachedObject* base, bool fresh,
                                                               std::string write) {
    Reading reading = base ? base->reading : Reading{};
    auto found = reading.items.find(swap.key);
    if (found != reading.items.end()) {
        const auto there = co_await is_there(found->second, fresh, deadline);
        if (!there) co_return std::unexpected(there.error());
        if (!*there) {
            reading.items.erase(found);
            found = reading.items.end();
        }
    }
    const Record* record = found == reading.items.end() ? nullptr : &found->second.record;
    bool holds = true;
    if (std::holds_alternative<IfAbsent>(swap.expect)) holds = !record;
    if (const auto* revision = std::get_if<IfRevision>(&swap.expect))
        holds = record && (record->modified == revision->modified ||
                           (kind == Kind::pod && record->modified > revision->modified &&
                            std::min(record->modified, watches_.cluster().revision()) == revision->modified));
    if (const auto* value = std::get_if<IfValue>(&swap.expect))
        holds = record && record->value == value->value;
    if (!holds) co_return fail(ErrorCode::conflict, "it was modified concurrently");
    if (!swap.value && !record) co_return std::nullopt;
    if (kind == Kind::pod && !base)
        co_return fail(ErrorCode::unavailable, "this member's pod no longer exists");

    const Field field =
        kind == Kind::pod ? Layout::fields_of_pod(base->object.name).front() : layout_.field_of(swap.key);
    const Change change{field, swap.value, swap.lease};
    AnnotationChanges more;
    Draft draft;
    if (swap.key == "leader") {
        if (swap.value) more = leases_.lock_annotations(base, *swap.value, swap.lease);
        route(draft, base, swap.value);
    }
    if (kind == Kind::pod) draft.labels = role_labels(config_, swap.value, holds_lock(base->object.name));
    draft.annotations = change_of(base ? &base->object : nullptr, reading, &change, more, write);
    co_return draft;
}

// Members are shown at once, since their revision does not tell whether a snapshot has them.
Revision KubeStore::revision_of(Kind kind, const CachedObjectPtr& known) {
    if (!known) return newest_;
    const Revision version(known->object.version);
    watches_.expect(kind, version.value());
    if (kind == Kind::main) {
        newest_ = std::max(newest_, version);
        return version;
    }
    if (!watches_.showing()) return version;
    return std::min(version, watches_.cluster().revision());
}

asio::awaitable<Result<Revision>> KubeStore::write(Swap swap, Instant deadline) {
    if (swap.value && swap.lease != LeaseId()) {
        const auto lives = co_await leases_.lives(swap.lease, deadline);
        if (!lives) co_return std::unexpected(lives.error());
        if (!*lives) co_return fail(ErrorCode::not_found, "the lease has expired");
    }
    const auto kind = co_await kind_of(swap.key, deadline);
    if (!kind) co_return std::unexpected(kind.error());
    const std::string object = *kind == Kind::pod ? *pod_of(swap.key) : layout_.object_of(swap.key);
    const std::string former = leader();
    auto judged = [this, &swap, kind = *kind, deadline](const CachedObject* base, bool fresh,
                                                        const std::string& name) {
        return judge(swap, kind, deadline, base, fresh, name);
    };
    auto changed = co_await writer_.change(*kind, object, judged, deadline);
    if (!changed) {
        // The watch must also show the version on which the write has failed.
        if (const CachedObjectPtr known = cache_.latest(*kind, object))
            watches_.expect(*kind, known->object.version);
        co_return std::unexpected(std::move(changed).error());
    }
    const Revision revision = revision_of(*kind, *changed);
    if (swap.key == "leader") leases_.wrote_lock(swap.lease, swap.value.value_or(""));
    if (swap.key == "leader" && swap.value && !former.empty() && former != *swap.value)
        spawn(loop_, lead_no_clients_to(former));
    // An object whose only record was deleted is deleted, too.
    if (!swap.value && *changed && *kind == Kind::main && layout_.own_object(swap.key))
        std::ignore =
            co_await writer_.erase(*kind, object, (*changed)->object.uid, (*changed)->object.version,
                                   std::min(deadline, loop_.clock().now() + kTidyLimit));
    if (*kind == Kind::pod && *changed) watches_.show(Kind::pod, (*changed)->object);
    co_return revision;
}

void KubeStore::swap(Swap swap, Instant deadline, Done<Revision> done) {
    std::string what = fmt::format("cannot write \"{}\"", swap.key);
    auto work = [this, deadline, swap = std::move(swap)] { return write(swap, deadline); };
    run<Revision>(std::move(what), std::move(work), std::move(done));
}

// --- leases ------------------------------------------------------------------------------------------------

void KubeStore::grant(Duration ttl, Instant deadline, Done<LeaseId> done) {
    auto work = [this, ttl, deadline] { return leases_.grant(ttl, deadline); };
    run<LeaseId>("cannot acquire a lease", std::move(work), std::move(done));
}

void KubeStore::keep(LeaseId lease, Instant deadline, Done<Duration> done) {
    auto work = [this, lease, deadline] { return leases_.keep(lease, deadline); };
    run<Duration>("cannot keep the lease alive", std::move(work), std::move(done));
}

asio::awaitable<Status> KubeStore::end_lease(LeaseId lease, Instant deadline) {
    const bool own = leases_.own(lease);
    const Status ended = co_await leases_.end(lease, deadline);
    const bool gone = ended || (own && ended.error().code == ErrorCode::not_found);
    if (!gone) co_return ended;
    if (watches_.active() && watches_.cluster().complete()) {
        co_await watches_.clear_records(watches_.cluster().places(lease), deadline);
    } else if (const auto cluster = co_await read_all(deadline)) {
        co_await watches_.clear_records(cluster->places(lease), deadline);
    }
    co_return ended;
}

void KubeStore::revoke(LeaseId lease, Instant deadline, Done<void> done) {
    auto work = [this, lease, deadline] { return end_lease(lease, deadline); };
    run<void>("cannot revoke the lease", std::move(work), std::move(done));
}

}  // namespace

Result<std::unique_ptr<Store>> open_kube_store(EventLoop& loop, const KubernetesConfig& config,
                                               std::string scope, const MemberName& self) {
    PGHERD_TRY(Access access, find_access(config, current_environment()));
    PGHERD_CHECK(client_tls(access.tls));
    return std::make_unique<KubeStore>(loop, config, std::move(access), std::move(scope), self.text());
}

Result<std::set<std::string>> find_kube_clusters(EventLoop& loop, const KubernetesConfig& config,
                                                 Duration patience) {
    PGHERD_TRY(Access access, find_access(config, current_environment()));
    auto answer = std::make_shared<std::optional<Result<JsonObject>>>();
    Api api(loop, std::move(access), config);
    const std::string path =
        fmt::format("/api/v1/namespaces/{}/{}?labelSelector={}", api.name_space(),
                    config.use_endpoints ? "endpoints" : "configmaps", percent_encode(config.scope_label));
    const auto ask = [](Api& asked, std::string what, Instant deadline,
                        auto result) -> asio::awaitable<void> {
        *result = co_await asked.call({"GET", std::move(what)}, deadline);
    };
    spawn(loop, ask(api, path, loop.clock().now() + patience, answer));
    loop.run_until([&] { return answer->has_value(); }, patience + std::chrono::seconds(1));
    if (!*answer) return fail(ErrorCode::timeout, fmt::format("{} is not responding", api.describe()));
    if (!**answer) return std::unexpected((*answer)->error());
    PGHERD_TRY(const ObjectList list, parse_list(***answer));
    std::set<std::string> names;
    for (const Object& object : list.objects)
        if (const auto label = object.labels.find(config.scope_label); label != object.labels.end())
            names.insert(label->second);
    return names;
}

}  // namespace pgherd
