// Notices that the store has lost records, keeps the agent from acting on what is left, and writes them
// again.
//
// The store is in doubt when it lacks something that this member or another one recalls, when its revision
// has gone back, or when its record `era` says so. Whoever notices first writes that record, so that members
// that recall too little learn of it. Until the doubt has ended, the agent sees what is recalled in place of
// what was written before. When it may end is for the rules to say (agent/ha/rules_doubt.cc).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agent/brain/recollections.h"
#include "agent/brain/store_mirror.h"
#include "agent/ha/decision.h"
#include "cluster/model/agent_config.h"

namespace pgherd::agent {

class StoreTrust {
  public:
    // `on_break` is called when the revisions that the agent has noted mean nothing any more.
    StoreTrust(const AgentConfig& config, const DynamicConfig& dynamic, KeptRecollection& kept,
               StoreMirror& mirror, Clock& clock, Log& log, std::function<void()> on_break);

    // Before each decision. `data`: the cluster that the data directory belongs to, if that is known.
    // `superseded`: see superseded_system_id().
    void step(std::optional<SystemId> data, std::optional<SystemId> superseded = std::nullopt);
    // What another member recalls. Gives whether its configuration is newer than the one that is known here.
    bool hear(const Recollection& theirs);
    // Each call makes one write, until the records are as recalled. `config` is used if the store has none.
    void put_right(const std::string& config, const ha::PutStoreRight& how);
    // Ends the doubt and leaves the records as they are.
    void end_doubt();

    std::optional<ha::Doubt> doubt() const;
    // Another member recalls more than the copy of the store shows, and the store is being read again.
    bool checks_a_rumour() const { return !rumour_.empty(); }
    // What this member has seen itself, and the same with what others have told. Empty if it is about another
    // cluster.
    const Recollection& own() const;
    Recollection best() const;

  private:
    using View = std::shared_ptr<const ClusterView>;
    View vet(View stored, bool new_history);
    void judge(std::int64_t era_before, bool new_history);
    View without_old_records() const;
    SystemId system_id() const;
    bool is_newcomer() const;
    bool marked() const;
    bool is_old(Revision modified) const;
    bool led_by_another_program() const;
    void check_rumour();
    void recall_store();
    void sweep();
    bool restore_status();
    bool has_upgrade_record();
    bool is_rewritten(const std::string& key, std::optional<std::string> value);
    void replace(const std::string& key, std::optional<std::string> value);

    const AgentConfig& config_;
    const DynamicConfig& dynamic_;
    KeptRecollection& kept_;
    StoreMirror& mirror_;
    Clock& clock_;
    Log& log_;
    std::function<void()> on_break_;
    View stored_;    // as the store has it
    View recalled_;  // the last one that went into `kept_`
    std::optional<SystemId> data_;
    std::optional<SystemId> superseded_;
    Recollection upgraded_;  // `kept_` as it applies to upgraded data, until the store names that data
    std::optional<Acknowledged> acknowledged_;  // the highest that the store has shown
    Recollection heard_;
    Recollection rumour_;  // heard, but the copy of the store may merely lag
    Instant rumour_since_;
    std::optional<std::int64_t> lost_in_;  // the store has lost records in this era, and does not say so yet
    std::optional<Instant> doubted_since_;
};

}  // namespace pgherd::agent
