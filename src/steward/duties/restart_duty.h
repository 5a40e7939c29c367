// Restarts the members in turn when changed parameters or a new minor version need it and the cluster spec
// has `restart_when_needed`. The steward beside the leader does it for all, and cluster/rolling plans it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/rolling/planner.h"
#include "steward/core/agent_api.h"
#include "steward/core/duty.h"

namespace pgherd::steward {

class RestartDuty : public Duty {
  public:
    RestartDuty(const Clock& clock, Log& log, AgentApi& agent) : clock_(clock), log_(log), agent_(agent) {}

    std::string_view name() const override { return "restarts"; }
    Async<Report> attend(News& news) override;
    void show(api::DutyReport& report) const override;

  private:
    // What the members are restarted for.
    struct Goal {
        std::map<std::string, std::string> parameters;
        std::map<std::string, int> versions;  // that are newly installed, by member
    };
    struct Roll {
        api::Operation operation;
        Goal goal;
        Instant not_before;
        Instant progressed;
        std::set<std::string> attempts;
        std::string failure;  // ends the restarts until there is another goal
    };

    asio::awaitable<rolling::Facts> gather(SituationPtr now);
    void note_goal(Roll& roll, const Situation& now, const rolling::Facts& facts) const;
    Async<Report> take(Roll& roll, rolling::Step step, SituationPtr now);
    void describe(Roll& roll, api::OperationState state, std::string text);

    const Clock& clock_;
    Log& log_;
    AgentApi& agent_;
    std::optional<Roll> roll_;
};

}  // namespace pgherd::steward
