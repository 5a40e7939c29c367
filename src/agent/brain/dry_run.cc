#include "agent/brain/dry_run.h"

#include <tuple>
#include <utility>

namespace pgherd::agent {
namespace {

// The ranking of a switchover, except that no member is asked: one that lags is not passed over.
MemberName likely_successor(const ClusterView& view) {
    MemberName best;
    std::tuple<bool, int> best_rank;
    for (const auto& [name, member] : view.members) {
        if (view.led_by(name) || !member.running() || !member.tags.may_lead()) continue;
        const std::tuple<bool, int> rank(view.sync.contains(name), member.tags.failover_priority.value_or(1));
        if (best.empty() || rank > best_rank) best = name, best_rank = rank;
    }
    return best;
}

}  // namespace

bool DryRun::stop_is_planned() const {
    const ha::Memory& memory = state_.decision.memory;
    return !state_.leads() || memory.preparation || state_.published.handing_over ||
           state_.seen.asked.to_restart || state_.seen.asked.to_end;
}

void DryRun::begin(const MemberName& candidate, Commands::Answer answer) {
    if (state_.standby_cluster()) return answer({412, "a switchover in a standby cluster stops no server"});
    if (answer_ || stop_is_planned())
        return answer({409, "a stop or another dry run is in progress", api::Reason::busy});
    const MemberName successor = candidate.empty() ? likely_successor(*state_.seen.cluster) : candidate;
    if (successor.empty()) return answer({412, "switchover is not possible: no standby is running"});
    state_.gateways.begin_dry_run(successor, clock_.now());
    answer_ = std::move(answer);
    changed_();
}

void DryRun::step() {
    if (!answer_) return;
    Gateways& gateways = state_.gateways;
    const bool overtaken = stop_is_planned();
    const Instant ends = gateways.dry_run()->since + gateways.preparation_patience({});
    if (!overtaken && clock_.now() < ends) {
        timer_ = clock_.call_at(ends, [this] { changed_(); });
        return;
    }
    const std::string result = write_json(gateways.end_dry_run());
    std::exchange(answer_, nullptr)(overtaken ? CommandAnswer{409, "the leader has begun to stop"}
                                              : CommandAnswer{200, result});
}

}  // namespace pgherd::agent
