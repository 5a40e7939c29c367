// One history of an import: the stewards of two members, an application, faults, and an administrator.
//
// While it is disturbed, anything may happen at any time. Afterwards the administrator does only what the
// steward's report suggests, and that must lead to a cut-over.
#pragma once

#include <array>
#include <memory>
#include <string>

#include "sim/import/world.h"
#include "sim/steward/process.h"
#include "steward/core/agent_api.h"

namespace pgherd::sim::imports {

class History final : private steward::AgentApi, private Log {
  public:
    explicit History(std::uint64_t seed, PlantedFault fault = PlantedFault::none);

    World& world() { return world_; }
    api::DutyReport report() const;  // of the primary's steward
    void order_import();
    void order_cutover(bool without_source = false);
    void cancel(const std::string& id, bool forget);
    void wait(Duration duration);
    void disturb(Duration duration);
    // Gives the first violation of the whole history.
    std::string complete();

  private:
    struct Member {
        std::unique_ptr<StewardProcess> steward;
        steward::Situation situation;
        Instant thaws;  // its steward is frozen until then
    };

    Async<api::Reply> call(api::Request request) override;
    Async<api::Reply> call_member(std::string api_url, api::Request request) override;
    void write(const LogEvent& /*event*/) override {}

    void start_steward(int index);
    void kill_steward();
    void fail_over();
    void send(api::Order order);
    void keep_writing();
    void cause_a_fault();
    void give_any_order();
    void hear_report();
    void administer();
    void check_the_end();

    World world_;
    const std::string cluster_ = "sim";
    api::ImportOptions options_;
    int orders_ = 0;
    int calm_cutovers_ = 0;
    std::array<Member, 2> members_;
};

}  // namespace pgherd::sim::imports
