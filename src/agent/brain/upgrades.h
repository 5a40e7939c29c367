// Major upgrades, as far as the agent carries them out: it takes requests, runs the steps that the rules ask
// for, and hands the leader's new catalogs to the standbys. The phases are in agent/ha/rules_upgrade.cc.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "agent/brain/commands.h"
#include "agent/brain/instance.h"
#include "agent/brain/state.h"
#include "agent/brain/store_mirror.h"
#include "cluster/ports/peers.h"
#include "lib/base/scope.h"
#include "lib/ports/random.h"

namespace pgherd::agent {

class Upgrades final : public UpgradeCommands {
  public:
    Upgrades(const AgentState& state, StoreMirror& mirror, Instance& instance, Peers& peers, Clock& clock,
             Random& random, Log& log);

    void begin(UpgradeRequest request, Commands::Answer answer) override;
    void cancel(Commands::Answer answer) override;
    void piece(const std::string& secret, std::size_t number, Commands::Answer answer) override;

    // A step that is an operation of PostgreSQL.
    void run(UpgradeStep step, std::string_view rule);
    // A step that runs beside the operations. The rules may ask for it again while it runs.
    void run_beside(UpgradeStep step);
    const std::optional<ha::Rehearsal>& rehearsal() const { return rehearsal_; }

  private:
    UpgradePlan plan();
    void remark(const std::string& text);
    void rehearse();
    void restore_statistics();
    void discard();
    std::string backups_refusal(int to) const;
    void write(const UpgradeRecord& record, int status, Commands::Answer answer);

    const AgentState& state_;
    StoreMirror& mirror_;
    Instance& instance_;
    Peers& peers_;
    Clock& clock_;
    Random& random_;
    Log& log_;
    std::optional<ha::Rehearsal> rehearsal_;
    bool restores_statistics_ = false;
    Instant next_discard_;
    Scope scope_;
};

// Why this cluster cannot begin an upgrade now. Empty: it can.
std::string upgrade_refusal(const ClusterView& view);

}  // namespace pgherd::agent
