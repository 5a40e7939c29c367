// Beside the primary: finishes a major upgrade in the databases, and says if the spec has another version.
//
// Each call takes one step and announces the next, so the report always says what is going on. A step that
// fails holds up no other, and is tried again after a pause that grows. It never begins an upgrade.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "postgres/host/lineage.h"
#include "steward/core/duty.h"
#include "steward/core/tools.h"
#include "steward/policy/upgrade.h"

namespace pgherd::steward {

class UpgradeDuty : public Duty {
  public:
    explicit UpgradeDuty(const Tools& tools) : tools_(tools) {}

    std::string_view name() const override { return "upgrade"; }
    Async<Report> attend(News& news) override;

  private:
    // What this primary knows of the latest upgrade.
    struct State {
        care::UpgradeFacts facts;
        std::optional<care::UpgradeStep> announced;
        std::map<care::UpgradeStep, std::vector<std::string>> problems;
        Duration pause{};
        std::optional<Instant> next_attempt;
    };

    Async<Report> finish(const postgres::PastUpgrade& upgrade, care::AccountWishes wishes);
    Async<void> take(care::UpgradeStep step, care::AccountWishes wishes);
    void choose_step();
    Report report(const postgres::PastUpgrade& upgrade) const;

    const Tools& tools_;
    State state_;
};

}  // namespace pgherd::steward
