// Follows the events of one agent at a time, so that they come in order.
//
// It prefers a standby's agent: if the primary's host is lost, its own agent would say nothing. It leaves an
// agent that hangs. It also leaves one that has lost the store, or whose picture is older than the one it
// has, unless all others are no better.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/api/events.h"
#include "cluster/client/member_client.h"

namespace pgherd::gateway {

class ClusterWatch {
  public:
    // `changed` is called once for events that arrive together.
    ClusterWatch(EventLoop& loop, const CtlConfig& ctl, std::function<void(api::Change)> changed);

    // `seeds`: the REST APIs to ask besides those of the known members.
    void configure(const CtlConfig& ctl, const std::vector<std::string>& seeds);
    const api::ClusterSnapshot& cluster() const { return cluster_; }
    MemberClient& agents() { return agents_; }

    // The connection to a hung agent stays open, so silence proves nothing. This leaves the agent unless it
    // answers a request. Without an agent, it tries the next one at once.
    void check_agent();
    // When the latest check that succeeded began. cluster() has all that the agent knew by then.
    Instant confirmed_at() const { return confirmed_at_; }

  private:
    void heard(const ServerEvent& event);
    void settle();
    bool is_outdated(const api::ClusterSnapshot& other) const;
    std::vector<std::string> agent_urls(bool only_standbys) const;
    void choose_agent();

    EventLoop& loop_;
    std::function<void(api::Change)> changed_;
    MemberClient agents_;
    std::vector<std::string> seeds_;
    api::ClusterSnapshot heard_;    // as the current agent has it
    api::ClusterSnapshot cluster_;  // as it was last believed
    api::Change change_ = api::Change::none;
    std::size_t agents_left_ = 0;  // in a row, for a picture that was not believed
    std::uint64_t events_heard_ = 0;
    bool is_checking_ = false;
    Instant confirmed_at_;
    Timer calm_;
};

}  // namespace pgherd::gateway
