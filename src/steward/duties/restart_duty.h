// Restarts the members in turn when changed parameters or a new minor version need it and the cluster's
// document wishes it. The steward beside the primary does it for all.
#pragma once

#include <map>
#include <set>
#include <string>

#include "steward/core/agent_api.h"
#include "steward/core/duty.h"
#include "steward/core/tools.h"
#include "steward/policy/minor_upgrade.h"

namespace pgherd::steward {

class RestartDuty : public Duty {
  public:
    explicit RestartDuty(const Tools& tools) : tools_(tools), agent_(tools.loop, tools.settings.agent) {}

    std::string_view name() const override { return "restarts"; }
    Async<Report> attend(News& news) override;

  private:
    struct Failure {
        std::map<std::string, std::string> parameters;  // with which a member did not restart
        std::string text;
    };

    // New programs, and what has become of bringing them in.
    struct Upgrade {
        std::map<std::string, int> installed;  // by member
        Instant begins;
        std::set<std::string> restarted;
        std::string failure;
    };

    Async<care::MinorFacts> ask_members(SituationPtr now);
    Async<Report> upgrade(SituationPtr now, care::MinorFacts facts);

    const Tools& tools_;
    AgentApi agent_;
    std::set<std::string> restarted_;  // and still in need of a restart, as far as is known
    Failure failure_;
    Upgrade upgrade_;
    Instant settled_;  // by then the members have told what became of the latest restart
};

}  // namespace pgherd::steward
