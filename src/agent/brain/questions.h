// Questions to other members and servers: rounds of GET /patroni, failsafe confirmations, timeline histories.
//
// A member is asked at its last known address, which may belong to another member by now. So an answer counts
// only if it can be from the member that was asked. (PostgreSQL does not know its member's name. Its history
// counts if the system id is right and it takes writes while that member leads.)
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/ha/observation.h"
#include "cluster/model/cluster.h"
#include "cluster/model/peer.h"
#include "cluster/ports/peers.h"
#include "cluster/ports/postgres.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"

namespace pgherd::agent {

// Standbys answer a candidate and a primary from a new look at their PostgreSQL: under load the last one is
// megabytes behind. A candidate wants to lead, so for a while they also stand by what they have answered.
enum class Asker : std::uint8_t { candidate, primary, other };

class Questions {
  public:
    Questions(std::string cluster, Peers& peers, Postgres& postgres, Clock& clock, Log& log,
              std::function<void()> changed);

    // Asks `members` for their state. The round is complete when each has answered or `limit` has passed.
    // `recalled`: addresses of members that the store does not name.
    void ask_peers(const ClusterView& view, const std::vector<MemberName>& members, Duration limit,
                   Asker asker, const std::map<MemberName, std::string>& recalled = {});
    // Gets what each member recalls, and gives PeerAnswer::newer_config.
    std::function<bool(const Recollection&)> hear;
    // The answers so far have revisions of a store that has gone back.
    void forget_answers();
    const ha::PeerRound& peers() const { return round_; }
    bool asking() const { return outstanding_ > 0; }

    // Asks `members` to confirm this leader. A confirmation counts for `message.ttl` from now.
    void ask_failsafe(const ClusterView& view, const std::vector<MemberName>& members,
                      const FailsafeMessage& message, Duration limit);
    const std::map<MemberName, ha::Confirmation>& confirmations() const { return confirmations_; }
    Instant failsafe_round_until() const { return failsafe_round_until_; }
    // A member has refused to confirm this leader, and has not confirmed it since.
    bool failsafe_vetoed() const { return !vetoes_.empty(); }
    // The WAL positions that the members have reported in their confirmations.
    const std::map<MemberName, Lsn>& failsafe_positions() const { return failsafe_positions_; }
    void forget_failsafe();

    // Asks the leader whether it is settled (see PeerStatus), at most once a second.
    void ask_if_settled(const ClusterView& view, Duration limit);
    Revision settled_leader() const { return settled_leader_; }

    // Asks the server of `member` for its history.
    void ask_upstream(const MemberName& member, const Upstream& upstream, Revision leadership,
                      Duration limit);
    const std::optional<ha::UpstreamAnswer>& upstream() const { return upstream_; }

  private:
    PeerIdentity whom(const MemberName& name, const ClusterView& view) const;
    void answered(std::uint64_t round, std::int64_t era, const PeerIdentity& asked,
                  const Result<PeerStatus>& result);
    void ask_who_hears(const std::string& url, FailsafeMessage message, Instant until, Instant deadline);
    void confirmed(const PeerIdentity& asked, Instant until, const Result<FailsafeAnswer>& result);

    std::string cluster_;
    Peers& peers_;
    Postgres& postgres_;
    Clock& clock_;
    Log& log_;
    std::function<void()> changed_;
    ha::PeerRound round_;
    std::uint64_t round_number_ = 0;
    std::size_t outstanding_ = 0;
    std::uint64_t failsafe_number_ = 0;  // counts outages of the store; answers count only in the same one
    std::set<MemberName> confirming_;
    std::map<MemberName, ha::Confirmation> confirmations_;
    std::set<MemberName> vetoes_;
    std::map<MemberName, Lsn> failsafe_positions_;
    Instant failsafe_round_until_;
    Instant ask_if_settled_at_;
    Revision settled_leader_;
    std::optional<ha::UpstreamAnswer> upstream_;
    bool asking_upstream_ = false;
    Scope scope_;
};

}  // namespace pgherd::agent
