#include "platform/operator_loop/scheduler.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/hash.h"
#include "lib/eventloop/spawn.h"
#include "platform/operator/ownership.h"
#include "platform/operator/resource.h"

namespace pgherd::kube_operator {
namespace {

using namespace std::chrono_literals;

constexpr int kWorkers = 4;  // as many as the API client keeps connections

struct Pauses {
    Duration first;
    int growth;  // in percent of the one before
    Duration longest;
};
constexpr Pauses kWatching{100ms, 150, 5s};
constexpr Pauses kWaiting{4s, 400, 1min};
// A kind that may be listed but not watched is polled, and each list causes a pass over all clusters.
constexpr Duration kAfterDenial = 5s;
constexpr Duration kBetweenMarks = 10s;
constexpr Duration kBetweenPasses = 1h;  // of a settled cluster, whose CA may be due

}  // namespace

Scheduler::Scheduler(EventLoop& loop, kube::Api& api, Log& log, std::string name_space,
                     kubernetes::Images images)
    : loop_(loop),
      api_(api),
      log_(log),
      name_space_(std::move(name_space)),
      images_(std::move(images)),
      plain_(loop, {.max_kept = 0}) {
    const std::string managed = fmt::format("{}%3D{}", kManagedBy, kManager);
    for (const Kind kind : {Kind::service_account, Kind::role, Kind::role_binding, Kind::config_map,
                            Kind::service, Kind::disruption_budget, Kind::stateful_set, Kind::deployment})
        watch_parts(kind, managed, kubernetes::kClusterLabel);
    for (const Kind kind : {Kind::pod, Kind::claim})
        watch_parts(kind, kubernetes::kScopeLabel, kubernetes::kScopeLabel);
    watch_secrets();
    watch_resources(Kind::cluster);
    watch_resources(Kind::backup);
    for (int worker = 0; worker < kWorkers; ++worker) spawn(loop_, work());
}

Scheduler::~Scheduler() {
    for (const auto& stream : streams_) stream->end();
}

void Scheduler::watch(Kind kind, const std::string& query, kube::Stream::Handlers handlers) {
    handlers.on_trouble = [this, kind](const Error& error) {
        if (std::exchange(troubles_[kind], error.message) != error.message)
            log_.warning("watch", fmt::format("{}: {}", to_string(kind), error.message));
    };
    handlers.pause_after_denial = kAfterDenial;
    const std::string path = fmt::format("{}?{}", kubernetes::collection_path(kind, name_space_), query);
    streams_.push_back(std::make_shared<kube::Stream>(loop_, api_, path, std::move(handlers), true));
    streams_.back()->begin();
}

// Our own writes of a status leave the generation as it is.
void Scheduler::watch_resources(Kind kind) {
    const auto hear = [this, kind](const kube::Object& object, bool deleted) {
        const Key key{kind, object.name_space, object.name};
        Unit& unit = units_[key];
        if (!unit.world) {
            unit.subject = {key.name_space, key.name, images_};
            std::function<void()> changed;
            if (kind == Kind::cluster) changed = [this, key] { wake(key); };
            unit.world = std::make_unique<World>(loop_, api_, std::move(changed));
            unit.world->heard = &heard_;
        }
        const std::string* written = object.annotation(kLastApplied);
        const std::string version =
            deleted ? ""
                    : fmt::format("{} {} {}", object.uid, object.generation, written ? hash_of(*written) : 0);
        if (std::exchange(unit.version, version) != version || deleted) wake(key);
    };
    const auto on_list = [this, hear](const kube::ObjectList& list) {
        for (const kube::Object& object : list.objects) hear(object, false);
        wake_all();
    };
    const auto on_event = [hear](const kube::Event& event) {
        hear(event.object, event.type == kube::Event::Type::deleted);
    };
    watch(kind, "limit=0", {.on_list = on_list, .on_event = on_event});
}

// The list only gives the version at which the watch begins. Anything may have changed before.
void Scheduler::watch_parts(Kind kind, const std::string& selector, const char* label) {
    const auto on_list = [this, kind](const kube::ObjectList&) {
        if (kind == Kind::pod) pod_labels_.clear();
        heard_.erase(kind);
        wake_all();
    };
    const auto on_event = [this, kind, label](const kube::Event& event) {
        if (kind == Kind::pod || kind == Kind::claim) heard_[kind] = event.object.version;
        const auto cluster = event.object.labels.find(label);
        if (cluster != event.object.labels.end() && (kind != Kind::pod || is_news(event)))
            wake({Kind::cluster, event.object.name_space, cluster->second});
    };
    watch(kind, fmt::format("labelSelector={}&limit=1", selector),
          {.on_list = on_list, .on_event = on_event});
}

// Users' own Secrets have no label of ours.
void Scheduler::watch_secrets() {
    const auto on_event = [this](const kube::Event& event) {
        for (auto at = units_.lower_bound({Kind::cluster, event.object.name_space, ""});
             at != units_.end() && at->first.name_space == event.object.name_space; ++at)
            if (at->second.world->follows_secret(event.object.name)) wake(at->first);
    };
    watch(Kind::secret, "limit=1",
          {.on_list = [this](const kube::ObjectList&) { wake_all(); }, .on_event = on_event});
}

// An agent writes its position into an annotation every few seconds. A pod's readiness is heard from its
// StatefulSet.
bool Scheduler::is_news(const kube::Event& pod) {
    if (pod.type != kube::Event::Type::deleted)
        return std::exchange(pod_labels_[pod.object.uid], pod.object.labels) != pod.object.labels;
    pod_labels_.erase(pod.object.uid);
    return true;
}

void Scheduler::wake(const Key& key) {
    const auto found = units_.find(key);
    if (found == units_.end()) return;
    found->second.due = true;
    found->second.pause = {};
    enqueue(key, found->second);
}

void Scheduler::wake_all() {
    for (const auto& [key, unit] : units_) wake(key);
}

void Scheduler::enqueue(const Key& key, Unit& unit) {
    if (std::exchange(unit.queued, true)) return;
    queue_.push_back(key);
    work_.notify();
}

asio::awaitable<void> Scheduler::work() {
    for (;;) {
        while (queue_.empty()) co_await work_.wait(Instant::max());
        const Key key = std::move(queue_.front());
        queue_.pop_front();
        Unit& unit = units_.at(key);
        unit.timer.reset();
        const Outcome outcome = co_await visit(key.kind, unit);
        unit.queued = false;
        if (unit.due)
            enqueue(key, unit);
        else if (outcome == Outcome::gone)
            units_.erase(key);
        else
            rest(key, unit, outcome);
    }
}

asio::awaitable<Outcome> Scheduler::visit(Kind kind, Unit& unit) {
    if (!unit.due && boottime_now() < unit.passed + kBetweenPasses && wall_now() < unit.subject.renewal) {
        const bool changed = co_await unit.world->marks_have_changed(plain_);
        if (!changed) co_return Outcome::settled;
    }
    unit.due = false;
    unit.passed = boottime_now();
    const auto pass = kind == Kind::cluster ? pass_over_cluster : pass_over_backup;
    const Result<Outcome> outcome = co_await pass(*unit.world, unit.subject, log_);
    const std::string trouble = outcome ? "" : outcome.error().message;
    if (std::exchange(unit.said, trouble) != trouble && !outcome)
        log_.warning("pass", fmt::format("{}/{}: {}", unit.subject.name_space, unit.subject.name, trouble));
    co_return outcome.value_or(Outcome::watching);
}

void Scheduler::rest(const Key& key, Unit& unit, Outcome outcome) {
    const bool settled = outcome == Outcome::settled;
    const Pauses& pauses = outcome == Outcome::watching ? kWatching : kWaiting;
    unit.pause =
        settled ? Duration{} : std::clamp(unit.pause * pauses.growth / 100, pauses.first, pauses.longest);
    unit.timer =
        loop_.clock().call_at(after(settled ? kBetweenMarks : unit.pause), [this, key, &unit, settled] {
            unit.due = unit.due || !settled;
            enqueue(key, unit);
        });
}

}  // namespace pgherd::kube_operator
