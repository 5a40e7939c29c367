// Listens to the agent of the leader, which gives signs of life all the time.
//
// How long it must be silent before it counts as such depends on how regular its signs were lately: a busy
// machine sends them late. A machine that says that nobody listens there has no agent at this moment.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "agent/ha/observation.h"
#include "cluster/ports/peers.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"

namespace pgherd::agent {

class LeaderWatch {
  public:
    // `changed` is called when there is another pulse.
    LeaderWatch(Peers& peers, Clock& clock, Log& log, std::function<void()> changed)
        : peers_(peers), clock_(clock), log_(log), changed_(std::move(changed)) {}

    // Listens to the agent at this address; an empty one: to nobody.
    void attend(const std::string& api_url);
    // `streams`: PostgreSQL here receives WAL from the leader's. A machine that refuses connections lives,
    // and then that stream does, too: only the agent is missing, and its guard starts another one.
    ha::Pulse pulse(bool streams) const {
        return streams && refused_ && pulse_ == ha::Pulse::silent ? ha::Pulse::missed : pulse_;
    }

    Instant heard_at() const { return heard_at_; }

  private:
    void connect();
    void heard();
    void ended(const Status& how);
    void look();
    void look_at(Instant when);
    void set(ha::Pulse pulse);
    Duration limit() const;

    Peers& peers_;
    Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    std::string api_url_;
    std::unique_ptr<Listening> listening_;
    bool connected_ = false;
    bool refused_ = false;  // the latest connection
    ha::Pulse pulse_ = ha::Pulse::heard;
    Instant heard_at_;
    Duration longest_gap_{};  // between two signs, lately
    Timer look_;              // rings only when a sign of life is overdue
    Instant look_due_;
    Timer again_;
    Scope scope_;
};

}  // namespace pgherd::agent
