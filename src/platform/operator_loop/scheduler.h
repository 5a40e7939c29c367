// When each resource gets a pass.
//
// Watches only say that something has changed, so they carry nothing but metadata and nothing is cached. A
// resource is in one pass at a time, and a few workers share all resources. One that is not as it should be
// is looked at again after a pause that grows.
#pragma once

#include <compare>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/kube_api/stream.h"
#include "platform/operator_loop/pass.h"
#include "platform/operator_loop/world.h"

namespace pgherd::kube_operator {

class Scheduler {
  public:
    // `name_space`: empty = all.
    Scheduler(EventLoop& loop, kube::Api& api, Log& log, std::string name_space, kubernetes::Images images);
    ~Scheduler();
    Scheduler(const Scheduler&) = delete;
    Scheduler& operator=(const Scheduler&) = delete;

  private:
    struct Key {
        Kind kind;
        std::string name_space;
        std::string name;
        auto operator<=>(const Key&) const = default;
    };
    struct Unit {
        Subject subject;
        std::unique_ptr<World> world;
        std::string version = {};  // changes with the spec
        bool due = false;          // for a whole pass; otherwise its members' marks decide
        bool queued = false;       // or with a worker
        Duration pause = {};
        Instant passed = {};
        Timer timer = {};
        std::string said = {};
    };

    void watch(Kind kind, const std::string& query, kube::Stream::Handlers handlers);
    void watch_resources(Kind kind);
    void watch_parts(Kind kind, const std::string& selector, const char* label);
    void watch_secrets();
    bool is_news(const kube::Event& pod);
    void wake(const Key& key);
    void wake_all();
    void enqueue(const Key& key, Unit& unit);
    asio::awaitable<void> work();
    asio::awaitable<Outcome> visit(Kind kind, Unit& unit);
    void rest(const Key& key, Unit& unit, Outcome outcome);

    EventLoop& loop_;
    kube::Api& api_;
    Log& log_;
    const std::string name_space_;
    const kubernetes::Images images_;
    HttpClient plain_;
    std::vector<std::shared_ptr<kube::Stream>> streams_;
    std::map<Kind, std::string> troubles_;  // of the watches, as they were logged
    std::map<std::string, std::map<std::string, std::string>> pod_labels_;  // by uid
    std::map<Kind, std::int64_t> heard_;                                    // as in World
    std::map<Key, Unit> units_;
    std::deque<Key> queue_;
    Notifier work_;
};

}  // namespace pgherd::kube_operator
