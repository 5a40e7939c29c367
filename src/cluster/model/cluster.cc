// Questions to a ClusterView.
#include "cluster/model/cluster.h"

#include <algorithm>

namespace pgherd {

namespace {

std::string_view role_of(const ClusterView& view, const DynamicConfig& config, const Member& member) {
    if (view.led_by(member.name)) return config.standby_cluster ? "standby_leader" : "leader";
    if (config.synchronous_mode == SynchronousMode::off || !view.sync.contains(member.name)) return "replica";
    return config.synchronous_mode == SynchronousMode::quorum ? "quorum_standby" : "sync_standby";
}

}  // namespace

bool SyncRecord::contains(const MemberName& name) const {
    return std::ranges::contains(standbys, name);
}

const Member* ClusterView::member(const MemberName& name) const {
    auto found = members.find(name);
    return found == members.end() ? nullptr : &found->second;
}

const Member* ClusterView::leader_member() const {
    return leader ? member(leader->name) : nullptr;
}

Listing list_member(const ClusterView& view, const DynamicConfig& config, const Member& member) {
    const bool leads = view.led_by(member.name);
    const auto behind = [&](std::optional<Lsn> position) -> std::optional<std::uint64_t> {
        if (leads || !position || !view.status.optime) return std::nullopt;
        return bytes_between(*position, *view.status.optime);
    };
    Listing listing{.role = role_of(view, config, member),
                    .state = to_string(member.state),
                    .receive_lag = behind(member.receive_lsn),
                    .replay_lag = behind(member.replay_lsn),
                    .lag = behind(member.xlog_location)};
    if (listing.role != "leader" && !member.replication_state.empty())
        listing.state = member.replication_state;
    return listing;
}

}  // namespace pgherd
