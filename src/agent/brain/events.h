// What `GET /events` tells: how the cluster is, what changes in it, and what this agent decides.
//
// The agent shows its state after every step; what differs from the state before becomes events. Each type
// of event and its fields are described in docs/reference/rest-api.md, and programs rely on them. Positions
// in the WAL change all the time, so they have a type of their own, of which only the latest event is kept.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "agent/brain/event_ring.h"
#include "agent/brain/state.h"

namespace pgherd::agent {

class Events {
  public:
    // `name`: see EventRing.
    explicit Events(std::string name) : ring_(std::move(name)) {}

    // Called by the agent.
    void show(const AgentState& state);
    void decided(const ha::Decision& decision, const AgentState& state);
    // Somebody wants the steward to do something. No snapshot repeats that, so that nothing is done twice.
    void order(JsonObject order);

    // What a reader gets that knows everything up to the event `last_id`, which is moved on: the events since
    // then, or a snapshot if that cannot be told. Empty: nothing has happened.
    std::string next(std::string& last_id) const;
    // Called when there is something new.
    std::function<void()> on_news;

  private:
    void add(std::string_view type, Json data, EventRing::Keep keep = EventRing::Keep::every);
    void compare(const JsonObject& now);
    std::optional<std::string> primary() const;
    std::optional<std::string> handing_over() const;

    EventRing ring_;
    std::shared_ptr<const ClusterView> shown_;
    bool stale_ = true;
    Troubles troubles_;
    std::string time_;     // of the latest event
    JsonObject snapshot_;  // how everything is after it
};

}  // namespace pgherd::agent
