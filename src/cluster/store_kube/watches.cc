#include "cluster/store_kube/watches.h"

#include <algorithm>
#include <utility>

#include <boost/asio/use_awaitable.hpp>

#include "lib/base/text.h"
#include "lib/eventloop/spawn.h"

namespace pgherd::kube {

namespace {

constexpr Duration kCallLimit = std::chrono::seconds(2);
constexpr Duration kPause = std::chrono::milliseconds(200);  // after a failed attempt to end a lease
constexpr Duration kTidyAfter = std::chrono::seconds(1);
constexpr Duration kPatroniTtl = std::chrono::seconds(30);

const std::string kLeader = "leader";

std::string sign_of_lease(const Object& object) {
    return object.uid + " " + std::to_string(object.version);
}

// What Patroni looks at.
std::string sign_of_lock(const Object& object) {
    std::string sign;
    for (const char* name : {"leader", "acquireTime", "renewTime", "ttl", "transitions"})
        if (const std::string* text = object.annotation(name)) sign += *text + "\n";
    return sign;
}

// The lock of a leader that does not use our leases.
const Item* foreign_lock(const CachedObject* known) {
    if (!known) return nullptr;
    const auto found = known->reading.items.find(kLeader);
    return found != known->reading.items.end() && found->second.foreign_lease ? &found->second : nullptr;
}

}  // namespace

// One caller of Store::watch.
struct Watches::Watcher {
    Store::Seen seen;
    SnapshotPtr last;
    bool interrupted = false;
    bool ended = false;
};

class Watches::Handle final : public Watch {
  public:
    Handle(std::weak_ptr<Watches*> owner, std::shared_ptr<Watcher> watcher)
        : owner_(std::move(owner)), watcher_(std::move(watcher)) {}
    ~Handle() override {
        watcher_->ended = true;
        if (const auto owner = owner_.lock()) (*owner)->remove(watcher_.get());
    }

  private:
    std::weak_ptr<Watches*> owner_;
    std::shared_ptr<Watcher> watcher_;
};

Watches::Watches(EventLoop& loop, Api& api, Writer& writer, Leases& leases, ObjectCache& cache,
                 const Layout& layout)
    : loop_(loop),
      api_(api),
      writer_(writer),
      leases_(leases),
      layout_(layout),
      cluster_(layout, cache, leases.kind() == Kind::lease),
      self_(std::make_shared<Watches*>(this)) {}

Watches::~Watches() {
    stop();
}

std::unique_ptr<Watch> Watches::add(Store::Seen seen) {
    auto watcher = std::make_shared<Watcher>();
    watcher->seen = std::move(seen);
    watchers_.push_back(watcher);
    if (streams_.empty())
        start();
    else
        plan_report();
    return std::make_unique<Handle>(self_, std::move(watcher));
}

void Watches::remove(const Watcher* watcher) {
    std::erase_if(watchers_, [&](const auto& each) { return each.get() == watcher; });
    if (watchers_.empty()) stop();
}

void Watches::start() {
    for (const Kind kind : {Kind::main, Kind::pod, Kind::lease}) {
        if (kind == Kind::lease && leases_.kind() != Kind::lease) continue;
        Stream::Handlers handlers{.on_list = [this, kind](ObjectList list) { listed(kind, std::move(list)); },
                                  .on_event = [this, kind](const Event& event) { happened(kind, event); },
                                  .on_trouble = [this](const Error& error) { interrupted(error); }};
        streams_.push_back(std::make_shared<Stream>(loop_, api_, writer_.listing(kind), std::move(handlers)));
    }
    for (const auto& stream : streams_)
        loop_.post(scope_.bind([weak = std::weak_ptr(stream)] {
            if (const auto begun = weak.lock()) begun->begin();
        }));
}

void Watches::stop() {
    for (const auto& stream : streams_) stream->end();
    streams_.clear();
    cluster_.clear();
    ages_.clear();
    lock_lease_ = LeaseId();
    end_timer_.reset();
    tidy_timer_.reset();
}

void Watches::listed(Kind kind, ObjectList list) {
    ages_.answered(loop_.clock().now());
    cluster_.replace(kind, std::move(list));
    note_leases(kind);
    plan_report();
}

void Watches::happened(Kind kind, const Event& event) {
    ages_.answered(loop_.clock().now());
    cluster_.apply(kind, event);
    const auto lease = kind == leases_.kind() ? layout_.lease_of(event.object.name) : std::nullopt;
    if (lease && event.type == Event::Type::deleted) {
        ages_.gone(*lease);
        leases_.ended(*lease);
    } else if (lease) {
        note_lease(event.object);
    } else if (kind == Kind::main && event.object.name == layout_.leader_object()) {
        note_lock();
    }
    if (lease) plan_end();
    plan_report();
}

void Watches::show(Kind kind, const Object& object) {
    if (!showing()) return;
    cluster_.apply(kind, {Event::Type::changed, object});
    report();
}

void Watches::expect(Kind kind, std::int64_t version) {
    if (index(kind) < streams_.size()) streams_[index(kind)]->expect(version);
}

void Watches::answered(bool works, Instant asked) {
    if (works)
        ages_.answered(loop_.clock().now());
    else
        ages_.silent(asked);
}

// --- leases that end ---------------------------------------------------------------------------------------

void Watches::note_lease(const Object& object) {
    if (const auto lease = layout_.lease_of(object.name))
        ages_.saw(*lease, sign_of_lease(object), Leases::ttl_of(object), loop_.clock().now());
}

void Watches::note_lock() {
    const CachedObject* known = cluster_.main_object(layout_.leader_object());
    const Item* item = foreign_lock(known);
    const LeaseId now = item ? item->record.lease : LeaseId();
    if (lock_lease_ != now && lock_lease_ != LeaseId()) ages_.gone(lock_lease_);
    lock_lease_ = now;
    if (!item) return;
    const std::string* text = known->object.annotation("ttl");
    const auto seconds = text ? parse_int(*text) : fail("");
    const Duration ttl =
        seconds && *seconds > 0 && *seconds < 86400 ? Duration(std::chrono::seconds(*seconds)) : kPatroniTtl;
    ages_.saw(now, sign_of_lock(known->object), ttl, loop_.clock().now());
    plan_end();
}

// After a list: leases that are not in it have ended.
void Watches::note_leases(Kind kind) {
    if (kind == leases_.kind()) {
        for (const LeaseId lease : ages_.all())
            if (lease != lock_lease_ && !cluster_.has_lease(lease)) {
                ages_.gone(lease);
                leases_.ended(lease);
            }
        for (const auto& [lease, known] : cluster_.leases()) note_lease(known->object);
    }
    if (kind == Kind::main) note_lock();
    plan_end();
}

void Watches::plan_end() {
    const auto next = ages_.next();
    end_timer_.reset();
    if (!next || !active() || checking_) return;
    const Instant when = std::max(next->second, not_before_);
    end_timer_ = loop_.clock().call_at(when, [this, lease = next->first] {
        checking_ = true;
        auto check = [](Watches* self, std::weak_ptr<Watches*> alive, LeaseId ends) -> asio::awaitable<void> {
            co_await self->check_end(ends);
            if (alive.expired()) co_return;
            self->checking_ = false;
            self->plan_end();
        };
        spawn(loop_, check(this, self_, lease));
    });
}

// The objects have changed, but the watch does not show it yet.
void Watches::expect_news(Kind kind) {
    if (index(kind) < streams_.size()) expect(kind, streams_[index(kind)]->position() + 1);
}

// Reads the sign that changes with each renewal; empty when the lease does not exist any more.
asio::awaitable<Result<std::string>> Watches::sign_now(LeaseId lease, Instant deadline) {
    const bool is_lock = lease == lock_lease_;
    Result<CachedObjectPtr> seen;
    if (is_lock)
        seen = co_await writer_.get(Kind::main, layout_.leader_object(), deadline);
    else
        seen = co_await leases_.read(lease, deadline);
    if (!seen) co_return std::unexpected(std::move(seen).error());
    if (!*seen) co_return std::string();
    if (!is_lock) co_return sign_of_lease((*seen)->object);
    const Item* item = foreign_lock(seen->get());
    co_return item && item->record.lease == lease ? sign_of_lock((*seen)->object) : std::string();
}

asio::awaitable<void> Watches::check_end(LeaseId lease) {
    const Instant deadline = loop_.clock().now() + kCallLimit;
    const Result<std::string> sign = co_await sign_now(lease, deadline);
    not_before_ = loop_.clock().now() + kPause;
    if (!sign || !active()) co_return;
    not_before_ = Instant{};
    const Kind kind = lease == lock_lease_ ? Kind::main : leases_.kind();
    if (sign->empty()) {
        ages_.gone(lease);
        expect_news(kind);
        co_return;
    }
    const auto next = ages_.next();
    const bool due = next && next->first == lease && next->second <= loop_.clock().now();
    if (!due) co_return;
    if (*sign != ages_.sign(lease)) {
        ages_.renewed(lease, *sign, loop_.clock().now());
        expect_news(kind);
        co_return;
    }
    if (lease == lock_lease_) co_return co_await end_lock(lease, deadline);
    const auto seen = cluster_.leases().find(lease);
    if (seen == cluster_.leases().end() || sign_of_lease(seen->second->object) != *sign) {
        not_before_ = loop_.clock().now() + kPause;  // the watch is behind
        expect_news(kind);
        co_return;
    }
    const Object object = seen->second->object;
    const Status ended = co_await leases_.end_version(lease, object, deadline);
    not_before_ = loop_.clock().now() + kPause;
    if (!active()) co_return;
    if (!ended && ended.error().code != ErrorCode::not_found) co_return;
    not_before_ = Instant{};
    ages_.gone(lease);
    leases_.ended(lease);
    co_await clear_records(cluster_.places(lease), loop_.clock().now() + kCallLimit);
}

// A Patroni leader that no longer renews loses its lock; it would release the lock in the same way itself.
asio::awaitable<void> Watches::end_lock(LeaseId lease, Instant deadline) {
    co_await clear_records({{Kind::main, layout_.leader_object(), kLeader, lease}}, deadline);
    not_before_ = loop_.clock().now() + kPause;
}

asio::awaitable<Result<std::optional<Draft>>> Watches::judge_cleared(const CachedObject* base,
                                                                     std::string write, Place place) {
    const auto found = base ? base->reading.items.find(place.key) : Items::const_iterator();
    if (!base || found == base->reading.items.end() || found->second.record.lease != place.lease)
        co_return std::nullopt;
    const Field field =
        place.kind == Kind::pod ? Layout::fields_of_pod(place.object).front() : layout_.field_of(place.key);
    const Change change{field, std::nullopt, {}};
    Draft draft;
    draft.annotations = change_of(&base->object, base->reading, &change, {}, write);
    if (on_cleared) on_cleared(draft, base, place.key);
    co_return draft;
}

asio::awaitable<void> Watches::clear_records(std::vector<Place> places, Instant deadline) {
    for (const Place& place : places) {
        auto judge = [this, place](const CachedObject* base, bool, const std::string& write) {
            return judge_cleared(base, write, place);
        };
        const auto cleared = co_await writer_.change(place.kind, place.object, std::move(judge), deadline);
        if (!cleared) co_return;
        if (*cleared && place.kind == Kind::main && layout_.own_object(place.key))
            std::ignore = co_await writer_.erase(place.kind, place.object, (*cleared)->object.uid,
                                                 (*cleared)->object.version, deadline);
    }
}

// The client that has ended a lease clears its records. If that client dies, another one does it.
void Watches::plan_tidy() {
    if (tidy_timer_ || cluster_.places(LeaseId()).empty()) return;
    tidy_timer_ = loop_.clock().call_at(loop_.clock().now() + kTidyAfter, [this] {
        auto tidy = [](Watches* self, std::weak_ptr<Watches*> alive) -> asio::awaitable<void> {
            co_await self->clear_records(self->cluster_.places(LeaseId()),
                                         self->loop_.clock().now() + kCallLimit);
            if (!alive.expired()) self->tidy_timer_.reset();
        };
        spawn(loop_, tidy(this, self_));
    });
}

// --- reporting ---------------------------------------------------------------------------------------------

void Watches::interrupted(const Error& error) {
    const std::weak_ptr<Watches*> alive = self_;
    const auto seers = watchers_;
    for (const auto& watcher : seers) {
        if (watcher->ended || std::exchange(watcher->interrupted, true)) continue;
        watcher->seen(std::unexpected(error));
        if (alive.expired()) return;
    }
}

void Watches::plan_report() {
    if (std::exchange(report_planned_, true)) return;
    loop_.post(scope_.bind([this] {
        report_planned_ = false;
        report();
    }));
}

bool Watches::showing() const {
    const bool good = std::ranges::all_of(streams_, [](const auto& stream) { return stream->good(); });
    return active() && good && cluster_.complete();
}

void Watches::report() {
    if (!showing()) return;
    const std::weak_ptr<Watches*> alive = self_;
    const SnapshotPtr snapshot = cluster_.snapshot();
    plan_tidy();
    const auto seers = watchers_;
    for (const auto& watcher : seers) {
        if (watcher->ended) continue;
        const bool news =
            !watcher->last || watcher->interrupted || watcher->last->records != snapshot->records;
        if (!news) continue;
        watcher->interrupted = false;
        watcher->last = snapshot;
        watcher->seen(snapshot);
        if (alive.expired()) return;
    }
}

}  // namespace pgherd::kube
