// The judge looks at the whole cluster after every important event, and reports what must never happen.
//
// It knows the truth (every record's identity, the store's records, who is writable), which no member does.
// The invariants are those of docs/internals/ha.md. Each has a name, and the first broken one ends the run.
// What is not promised is excused here and nowhere else:
// asynchronous commits that no candidate has, a paused cluster, an operator's failover to a member that is
// not synchronous, and a commit that a disk has lost while neither the store nor a reachable member shows it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"
#include "lib/ports/store.h"
#include "sim/postgres/server.h"

namespace pgherd::sim {

struct Violation {
    std::string invariant;
    std::string what;
};

class Judge final : public Witness {
  public:
    Judge(VirtualClock& clock, Trace& trace, int members);
    void watch(Store& store, std::vector<Server*> servers);

    // --- Witness
    void opened(Server& server) override;
    void acknowledged(Server& server, std::size_t place, int client, bool waited) override;
    void lost_connection(Server& server, int client) override;
    void new_timeline(Server& server, Timeline timeline) override;
    void promoting(Server& server) override;
    void went_back(Server& server) override;
    void fenced(Server& server) override;
    void discards(Server& server) override;
    void stumbles(Server& server) override;
    void exited(int member, const std::string& why) override;
    void violation(std::string_view invariant, std::string what) override;

    // --- told by the faults. A disturbed member may be silent until calm() was called as often as
    // disturbed().
    void disturbed(int member);
    void calm(int member);
    void all_calm();
    // The tags of this member forbid it to lead.
    // As the members are configured, until the store has a configuration.
    void begins_in_failsafe_mode() { failsafe_ = true; }
    void never_leads(int member) { never_lead_.insert(member); }
    bool may_lead(int member) const { return !never_lead_.contains(member); }
    // Somebody deletes the leader record by hand, and its leader can hear of it.
    void lock_deleted(bool heard);
    // What the store says of the leader, the synchronous set and the settings means nothing, until the
    // members have put it right. What was promised before still holds.
    void store_lost() { store_lost_ = true; }
    bool store_is_lost() const { return store_lost_; }
    // An operator was told that the cluster is back at an earlier moment, with the data of this server.
    void restored(const Server& server);
    // The disk of this server had the WAL `before`, and has less now.
    void lost_wal(const Server& server, const Wal& before);
    bool wal_was_lost() const { return !lost_by_a_disk_.empty(); }
    // An operator has asked for a new copy of this member's data.
    void may_discard(int member) { may_discard_[member] = clock_.now(); }
    // Called at the end of a run, when all is well. The leader must have everything that was promised.
    void check_at_rest(const Server& leader);

    const std::optional<Violation>& found() const { return found_; }
    std::optional<int> leader() const { return leader_; }    // as the store says
    const SyncRecord& synchronous() const { return sync_; }  // as the store says
    // The latest attempt, as the store says or has said before it was lost.
    const std::optional<UpgradeRecord>& upgrade() const { return upgrade_; }
    bool upgrading() const { return upgrade_ && upgrade_->under_way(); }
    // The leader may have started the new version, and the upgrade has not ended.
    bool switching() const { return upgrading() && upgrade_->phase >= UpgradePhase::switch_over; }
    // It has missed an upgrade, and the store has lost the record that says so.
    bool forgotten(const Server& server) const;
    bool paused() const;
    // Also by a configuration that a restored store has brought back.
    bool store_says_paused() const { return store_says_paused_; }
    bool sync_mode() const { return sync_mode_; }
    bool standby_cluster() const { return standby_cluster_; }
    std::uint64_t acknowledged_count() const { return acknowledgements_.size(); }
    std::uint64_t lost_count() const { return lost_; }  // excused ones
    Instant last_acknowledged(int client) const;
    std::function<void(int client, bool)> on_client;  // a client's commit has ended
    std::function<void(int member)> on_promoting;
    std::function<void(UpgradePhase)> on_upgrade;  // the store has a new phase
    std::function<bool(int member)> could_stop;    // its brain has been well for longer than a lease

  private:
    struct Acknowledged {
        std::uint64_t id;
        std::size_t place;
        Instant at;
        int member;
        std::uint64_t promise;  // of which period of synchronous replication; 0: none
        bool lost = false;      // a later leader lacked it, as it may
        WalPosition end = {};
        bool stranded = false;  // a disk has lost it, and a member has led without it as nothing showed that
    };
    void seen(const Snapshot& snapshot);
    void note_upgrade(const std::string* text);
    bool still_paused(const Server& server) const;
    bool wanted(const Server& server) const;
    bool forced_upon(std::string_view member) const;

    void check_alone(const Server& server);
    void check_version(const Server& server);
    void deposed(int member);
    void check_history(const Server& server, std::string_view how);
    void check_choice(const Server& server);
    std::string evidence_of(const Acknowledged& commit) const;
    bool is_well(const Server& server) const;
    void check_restore(const Server& server);

    VirtualClock& clock_;
    Trace& trace_;
    std::vector<Server*> servers_;
    std::unique_ptr<Watch> watch_;
    std::optional<Violation> found_;
    std::vector<Acknowledged> acknowledgements_;
    std::vector<Instant> calm_since_;
    std::vector<int> disturbances_;
    std::set<int> never_lead_;
    std::map<int, Instant> last_acknowledged_;
    std::map<std::pair<int, std::uint32_t>, int> timelines_;  // by major version and number
    std::optional<UpgradeRecord> upgrade_;
    int major_ = kFirstMajor;  // the newest version that has taken writes
    std::optional<int> leader_;
    Instant unlocked_at_;
    std::optional<int> robbed_;  // of its leader record
    // Whose lock was taken before its lease had ended, and when. Such a primary may run on for as long as its
    // lease lasts, but acknowledges nothing any more once its successor takes writes.
    std::map<int, Instant> deposed_;
    bool takes_over_ = false;  // `pgherd.failover` is `quorum`
    Duration ttl_{};
    std::optional<SystemId> cluster_id_;  // of the cluster, as the store says
    SyncRecord sync_;
    std::string sync_text_, config_text_;
    bool store_lost_ = false;
    std::int64_t era_ = 0;
    bool pause_ = false;
    bool store_says_paused_ = false;
    bool failsafe_ = false;
    bool sync_mode_ = false;
    bool standby_cluster_ = false;
    Instant resumed_;
    std::uint64_t promise_ = 0;  // the current period, while a sync record is in force
    std::uint64_t promises_ = 0;
    std::string wanted_candidate_;  // of an operator's latest request
    bool wanted_by_force_ = false;  // which was a failover, no switchover
    bool request_pending_ = false;
    // The leader, if it took the lock by a forced failover. A later request does not take that back.
    std::optional<std::string> forced_leader_;

    Instant request_gone_{};
    std::uint64_t lost_ = 0;
    std::set<std::uint64_t> lost_by_a_disk_;  // ids of records
    std::map<int, Instant> may_discard_;
    std::string status_at_election_;
    std::optional<std::pair<std::size_t, std::uint64_t>> restored_;  // place and id of its first record
};

}  // namespace pgherd::sim
