// Where sessions belong, given the agents' picture of the cluster. The gateway takes no part in deciding who
// leads.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/api/events.h"
#include "cluster/spec/care.h"
#include "gateway/policy/quiet.h"
#include "lib/base/endpoint.h"

namespace pgherd::gateway {

enum class Port : std::uint8_t { primary, readers };

struct Server {
    std::string member;
    Endpoint address;
    bool may_lack_tls = false;  // the cluster is switching TLS on or off
    bool operator==(const Server&) const = default;
};

// What a session on some member has to do.
enum class Order : std::uint8_t {
    stay,
    rebalance,  // move if that is possible, and stay otherwise
    prepare,    // go on, but get ready to leave
    leave,      // the server is about to stop
    abandon,    // it is not the primary any more, and may never answer again
};

struct Routes {
    std::optional<Server> leader;  // holds the lock, but may still be being promoted
    bool leader_serves = false;
    bool standby_cluster = false;  // the leader is read-only
    bool replica_site = false;
    bool cut_off = false;          // this gateway cannot reach the leader, and no failover is to be expected
    std::vector<Server> standbys;  // that are fit for readers
    std::set<std::string> members;
    std::set<std::string> stopping;
    bool preparing = false;           // the leader is going to stop …
    std::optional<Server> successor;  // … and expects this member to take over

    bool has_primary() const { return leader && leader_serves && !stopping.contains(leader->member); }
    // Empty while sessions must wait.
    std::vector<Server> targets(Port port) const;
    // `read_only`: the session's server is in recovery.
    Order order_for(Port port, const std::string& member, bool read_only) const;
    bool operator==(const Routes&) const = default;
};

class Router {
  public:
    // What this gateway knows of the leader's server at first hand.
    struct Experience {
        Instant unreachable_since;  // when the attempts to reach it began to fail
        Activity activity;
    };
    void update(const api::ClusterSnapshot& cluster, const GatewayWish& wish, Instant now,
                const Experience& experience = {Instant::max(), {}});

    const Routes& routes() const { return routes_; }
    // Whether transactions on this stopping member have had their time.
    bool has_drained(const std::string& member) const { return drained_.contains(member); }
    bool is_prepared() const { return quiet_.is_prepared(); }
    // When update() must be called again, even without news.
    Instant next_update() const { return next_update_; }

  private:
    void find_stopping(const api::ClusterSnapshot& cluster, const GatewayWish& wish, Instant now,
                       const Activity& activity);
    void judge_reach(const api::ClusterSnapshot& cluster, Instant now, Instant unreachable_since);

    Routes routes_;
    std::map<std::string, Instant> announced_;  // since when each member's sessions have been held
    std::set<std::string> drained_;
    QuietMoment quiet_;
    Instant next_update_ = Instant::max();
};

}  // namespace pgherd::gateway
