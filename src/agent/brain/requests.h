// Carries out what users and other members ask for over the REST API.
//
// A restart or a reinitialisation becomes a fact for the next decision (`asked`), and a rule in src/agent/ha
// grants or refuses it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agent/brain/commands.h"
#include "agent/brain/dry_run.h"
#include "agent/brain/instance.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "agent/brain/switchovers.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"

namespace pgherd::agent {

class Requests : public Commands {
  public:
    // `changed` is called when there is something new in `asked`.
    Requests(AgentState& state, StoreMirror& mirror, Instance& instance, Clock& clock, Log& log,
             std::function<void()> changed);

    // Called by the agent before every decision: answers those who wait, and looks for a scheduled restart.
    void step();
    // Called when a user wants the configuration file to be read again.
    std::function<void()> on_reload;
    // Called when the steward is to do something.
    std::function<void(JsonObject order)> on_order;
    // Called when a gateway reports that it has moved sessions to this member.
    std::function<void(const std::string& gateway, const api::GatewayMove& move)> on_move;

    // What users want of this member, for the core to decide about.
    const ha::Asked& asked() const { return asked_; }
    struct Restart {
        Duration timeout;
        Timeline restored;  // if known: with the restored data, which begins there
        Answer answer;
    };
    // The restart is granted: the caller begins it and answers.
    Restart take_restart();
    void refuse_restart(const std::string& why);
    // PostgreSQL runs with restored data. Answers once the store says so, as nobody takes over with the data
    // from before it any more then.
    void answer_restored(Timeline restored, Answer answer);
    // The reinitialisation is granted and begins.
    void take_reinitialize() { asked_.to_reinitialize = false; }
    void refuse_reinitialize(const std::string& why);

    void patch_config(JsonObject patch, Answer answer) override;
    void put_config(JsonObject document, Answer answer) override;
    void check_config(JsonObject document, Answer answer) override;
    void switchover(FailoverRequest request, Answer answer) override {
        switchovers_.ask(std::move(request), std::move(answer));
    }
    void cancel_switchover(Answer answer) override { switchovers_.cancel(std::move(answer)); }
    void check_switchover(MemberName candidate, Answer answer) override;
    void pooler_holds(const MemberName& member, Answer answer) override;
    void restart(RestartRequest request, Answer answer) override;
    void cancel_restart(Answer answer) override;
    void reload(Answer answer) override;
    void reinitialize(bool force, bool from_leader, Answer answer) override;
    Result<FailsafeAnswer> failsafe(const FailsafeMessage& message) override;
    void take_steward_report(api::StewardUpdate update) override;
    void steward_leaves() override;
    Status take_gateway_report(api::GatewayReport report, std::string host) override;
    void claim_timeline(Answer answer) override;
    void order(JsonObject order, Answer answer) override;
    void take_order_secret(const std::string& id, Answer answer) override;
    void asked_by_candidate(Then answer) override;
    void look_anew(Then answer) override;

    const std::set<MemberName>& poolers_that_hold() const { return poolers_that_hold_; }
    // See Observation::preparation_patience.
    Duration preparation_patience(const ha::Memory& memory) const;
    bool steward_has_left() const { return steward_has_left_; }
    std::optional<MemberName> failsafe_leader() const { return failsafe_leader_; }
    Instant failsafe_leader_until() const { return failsafe_leader_until_; }

  private:
    struct Restored {
        Timeline timeline;
        Instant until;
        Answer answer;
    };

    void look_at_restored();
    std::optional<CommandAnswer> refuse_restored(const RestartRequest& request) const;
    bool is_busy() const;
    bool meets_conditions(const RestartRequest& request) const;
    void ask_restart(const RestartRequest& request, Answer answer);
    void look_at_schedule();
    void forget_gateways();
    Duration warm_up_patience(const ha::Memory& memory) const;
    void write_config(JsonObject document, Expectation expect, Answer answer);
    void write_checked_config(std::string text, Expectation expect, Answer answer);

    AgentState& state_;
    StoreMirror& mirror_;
    Instance& instance_;
    Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    Switchovers switchovers_;
    DryRun dry_run_{state_, clock_, changed_};
    ha::Asked asked_;
    std::optional<Restart> restart_;  // that was asked for
    std::optional<Restored> restored_;
    std::set<MemberName> poolers_that_hold_;
    std::map<std::string, std::string> order_secrets_;  // by id, until the steward takes them
    bool steward_has_left_ = false;
    bool led_ = false;  // no other member has led since this one did
    std::optional<MemberName> failsafe_leader_;
    Instant failsafe_leader_until_;
    Instant voted_until_;  // until then a candidate may rely on this member's answer
    Scope scope_;
};

}  // namespace pgherd::agent
