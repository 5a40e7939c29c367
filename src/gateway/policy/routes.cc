#include "gateway/policy/routes.h"

#include <algorithm>

#include "cluster/api/gateway_report.h"
#include "cluster/patroni/site_state.h"

namespace pgherd::gateway {
namespace {

// A stop that is still announced this long after `drain` is taken to have failed, unless it is an upgrade.
constexpr Duration kLongestStop = api::kGatewayOvertime + std::chrono::seconds(15);
// By then, the standbys of a primary that is lost have stopped streaming.
constexpr Duration kCutOff = std::chrono::seconds(8);

Server server_of(const api::ClusterMember& member) {
    return {member.name, {member.host, member.port}, member.tls == false};
}

bool has_member(const std::vector<Server>& servers, const std::string& member) {
    return std::ranges::contains(servers, member, &Server::member);
}

}  // namespace

std::vector<Server> Routes::targets(Port port) const {
    if (port == Port::readers && !standbys.empty()) return standbys;
    return has_primary() ? std::vector{*leader} : std::vector<Server>();
}

Order Routes::order_for(Port port, const std::string& member, bool read_only) const {
    // A former standby leader keeps running, and has acknowledged no commit.
    const bool may_finish = standby_cluster && read_only && members.contains(member);
    if (port == Port::primary && leader && leader->member != member && !may_finish) return Order::abandon;
    if (stopping.contains(member)) return Order::leave;
    const std::vector<Server> better = targets(port);
    if (!better.empty() && !has_member(better, member)) return Order::rebalance;
    return preparing && leader && leader->member == member ? Order::prepare : Order::stay;
}

void Router::update(const api::ClusterSnapshot& cluster, const GatewayWish& wish, Instant now,
                    const Experience& experience) {
    const std::vector<Server> former_standbys = std::exchange(routes_, {}).standbys;
    find_stopping(cluster, wish, now, experience.activity);
    const auto site = read_site_state(cluster.config);
    routes_.replica_site = site && !site->is_primary();
    std::optional<Server> waiting_leader;  // it may wait long for the other site, and serves readers
    for (const api::ClusterMember& member : cluster.members) {
        if (member.host.empty()) continue;
        routes_.members.insert(member.name);
        if (member.name == cluster.lock_holder) {
            routes_.leader = server_of(member);
            routes_.standby_cluster = member.role == api::ListedRole::standby_leader;
            routes_.leader_serves = routes_.standby_cluster ? member.runs() : member.name == cluster.primary;
            if (site && !routes_.leader_serves && member.runs()) waiting_leader = server_of(member);
            continue;
        }
        // A standby that has readers keeps them while its primary changes, and up to twice the lag at which
        // it would get new ones.
        const bool has_readers = has_member(former_standbys, member.name);
        const bool follows = member.streams() || (has_readers && member.runs());
        const std::optional<std::int64_t> lag = member.replay_lag();
        const bool current = lag ? *lag <= (has_readers ? wish.max_lag : wish.max_lag / 2) : has_readers;
        if (follows && current && member.takes_readers() && !routes_.stopping.contains(member.name))
            routes_.standbys.push_back(server_of(member));
    }
    if (routes_.standbys.empty() && waiting_leader && !routes_.stopping.contains(waiting_leader->member))
        routes_.standbys.push_back(*waiting_leader);
    const api::ClusterMember* leader = cluster.leader();
    const api::ClusterMember* successor = leader ? cluster.find(leader->successor) : nullptr;
    if (successor && routes_.preparing) routes_.successor = server_of(*successor);
    // Its readers would have to leave afterwards, and the spare sessions need their connections.
    if (successor && !leader->dry_run && routes_.standbys.size() > 1)
        std::erase(routes_.standbys, server_of(*successor));
    judge_reach(cluster, now, experience.unreachable_since);
}

// The gateway is cut off if it cannot reach a leader that is alive, which a streaming standby proves. If no
// agent is reachable either, the last known state of the standbys counts.
void Router::judge_reach(const api::ClusterSnapshot& cluster, Instant now, Instant unreachable_since) {
    if (unreachable_since == Instant::max() || !routes_.has_primary()) return;
    const Instant certain = unreachable_since + kCutOff;
    if (now < certain) next_update_ = std::min(next_update_, certain);
    routes_.cut_off =
        now >= certain && std::ranges::any_of(cluster.members, [&](const api::ClusterMember& member) {
            return !member.leads() && (member.streams() || cluster.stale);
        });
}

void Router::find_stopping(const api::ClusterSnapshot& cluster, const GatewayWish& wish, Instant now,
                           const Activity& activity) {
    const bool all_stop = cluster.upgrading && (cluster.handing_over || !cluster.primary);
    std::set<std::string> announced;
    if (cluster.handing_over) announced.insert(*cluster.handing_over);
    for (const api::ClusterMember& member : cluster.members)
        if (member.stopping || all_stop) announced.insert(member.name);
    using Phase = QuietMoment::Phase;
    const api::ClusterMember* leader = cluster.leader();
    const bool is_prepared_for = leader && leader->preparing;
    const bool leader_stops =
        leader && cluster.handing_over == leader->name && cluster.primary == leader->name;
    quiet_.update(leader_stops      ? Phase::stopping
                  : is_prepared_for ? Phase::preparing
                                    : Phase::none,
                  activity, wish.drain, now);
    if (quiet_.is_released()) announced.erase(leader->name);
    routes_.preparing = quiet_.is_released() || (is_prepared_for && !leader_stops);
    std::erase_if(announced_, [&](const auto& entry) { return !announced.contains(entry.first); });
    drained_.clear();
    next_update_ = quiet_.next_update();
    for (const std::string& member : announced) {
        const Instant drained = announced_.try_emplace(member, now).first->second + wish.drain;
        const Instant overdue = all_stop ? Instant::max() : drained + kLongestStop;
        if (now >= overdue) continue;
        routes_.stopping.insert(member);
        if (now >= drained) drained_.insert(member);
        next_update_ = std::min(next_update_, now < drained ? drained : overdue);
    }
}

}  // namespace pgherd::gateway
