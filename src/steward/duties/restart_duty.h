// Restarts the members in turn when changed parameters need it and the cluster's document wishes it. The
// steward beside the primary does it for all.
#pragma once

#include <map>
#include <set>
#include <string>

#include "steward/core/agent_api.h"
#include "steward/core/duty.h"
#include "steward/core/tools.h"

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

    const Tools& tools_;
    AgentApi agent_;
    std::set<std::string> restarted_;  // and still in need of a restart, as far as is known
    Failure failure_;
    Instant settled_;  // by then the members have told what became of the latest restart
};

}  // namespace pgherd::steward
