// What an operator's request for another leader (`failover`) means for this member.
#include <algorithm>

#include <fmt/format.h>

#include "agent/ha/decision.h"
#include "agent/ha/facts.h"

namespace pgherd::ha {

using namespace std::chrono_literals;

namespace {

void judge_schedule(Facts& f) {
    RequestFacts& request = f.request;
    const auto& at = request.wanted->scheduled_at;
    request.due = is_due(*request.wanted, f.seen.config, f.seen.wall);
    Duration grace = std::max<Duration>(3 * f.seen.config.loop_wait / 2, 5s);
    const bool begun = f.memory.handing_over_to || f.memory.poolers_asked || f.memory.checkpoint_made ||
                       f.memory.preparation;
    request.too_late = at && f.seen.wall - *at > grace && !begun;
}

// Finds requests that this leader can never carry out.
void judge_sense(Facts& f) {
    RequestFacts& request = f.request;
    const FailoverRequest& wanted = *request.wanted;
    const Member* candidate = f.view.member(wanted.candidate);
    auto clear = [&](std::string why) {
        if (!request.clear) request.clear_why = std::move(why);
        request.clear = true;
    };
    if (!wanted.leader.empty() && wanted.leader != f.self()) clear("it was intended for another leader");
    if (wanted.candidate == f.self()) clear("the candidate is already the leader");
    if (f.paused && wanted.candidate.empty()) clear("a paused cluster requires a candidate");
    if (request.too_late) clear("its scheduled time has passed");
    // It was scheduled, or written to the store directly.
    if (request.due && !wanted.leader.empty() && !f.seen.forbids_switchover.empty())
        clear(fmt::format("{} is in progress", f.seen.forbids_switchover));
    if (wanted.candidate.empty() || !request.due) return;
    if (!candidate)
        clear("the candidate is not a member");
    else if (!candidate->tags.may_lead())
        clear("the candidate is not allowed to be the leader");
    bool needs_synchronous = f.synchronous && !wanted.leader.empty();
    if (needs_synchronous && !f.view.sync.contains(wanted.candidate))
        clear("the candidate is not synchronous");
}

// What would prevent or hold up the promotion of a standby, or be lost by it. Empty: nothing.
std::string_view obstacle_at(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    if (const std::string_view why = why_cannot_take_over(f, name, answer); !why.empty() || f.standby_cluster)
        return why;
    if (answer.replay_held) return "its WAL replay is stalled";
    if (has_backlog(answer.replayed, answer.position.lsn)) return "it has too much WAL left to replay";
    if (answer.lacks_slots) return "it has no copy of a permanent logical slot yet";
    if (!voters_can_elect(f)) return "too few synchronous standbys are responding to elect it";
    return {};
}

// A voter that is cut off stops being one after wal_sender_timeout, which is 10 s by default.
constexpr Duration kVoterIsDropped = std::chrono::seconds(16);

Duration patience_for_live_candidate(const Facts& f) {
    if (f.standby_cluster || voters_can_elect(f)) return kCatchUp;
    // Once the poolers have been asked, their clients wait too.
    return f.memory.poolers_asked ? kSlowAnswer : kVoterIsDropped;
}

void judge_candidates(Facts& f) {
    RequestFacts& request = f.request;
    const FailoverRequest& wanted = *request.wanted;
    const PeerRound& round = f.seen.peers;
    bool forced = wanted.leader.empty() && !wanted.candidate.empty();
    // What was known before the checkpoint, or a wait for gateways and poolers, may have changed meanwhile.
    const auto prepared =
        f.memory.preparation ? std::optional(f.memory.preparation->last_wait) : std::nullopt;
    const auto since =
        std::max({f.memory.request_since, prepared, f.memory.checkpoint_made, f.memory.poolers_done});
    std::pair best_rank(false, 0);
    const bool has_time = since && f.now < *since + kCatchUp && !f.memory.poolers_asked && !f.standby_cluster;
    request.answered = round.complete && since && round_is_fresh(f, *since);
    for (const auto& [name, answer] : round.answers) {
        if (!wanted.candidate.empty() && name != wanted.candidate) continue;
        bool lives = is_eligible(answer) && answer.in_recovery && f.view.member(name);
        const std::string_view obstacle = obstacle_at(f, name, answer);
        const bool replays = has_time && answer.replayed.valid() &&
                             bytes_between(answer.replayed, answer.position.lsn) > kShortBacklog;
        if ((obstacle.empty() && !replays) || (forced && lives && answer.position.lsn.valid()))
            request.possible = true;
        else if (!obstacle.empty())
            request.obstacles.push_back(fmt::format("{} cannot take over because {}", name.text(), obstacle));
        const std::pair rank(!has_damage(f, name), answer.priority);
        if (obstacle.empty() && rank > best_rank) request.likely_successor = name, best_rank = rank;
        // Members answer with what they saw up to a second ago, and a new standby has to fetch its first WAL.
        // One that is busy may be too late with its answer once.
        const bool may_be_slow = !answer.reachable && f.view.member(name);
        const Duration patience = lives         ? patience_for_live_candidate(f)
                                  : may_be_slow ? kSlowAnswer
                                                : Duration{};
        if (since && f.now < *since + patience) request.may_become_possible = true;
        if (lives && !wanted.candidate.empty()) request.candidate_lives = name;
    }
}

// The primary may have died before it has sent everything to the candidate of an asynchronous switchover. The
// member with more WAL then leads. One that runs Patroni waits for the candidate, which therefore yields only
// for a moment.
void prefer_more_wal(Facts& f) {
    if (f.synchronous || f.standby_cluster || !f.standby) return;
    RequestFacts& request = f.request;
    request.yields_to_more_wal = f.now < f.memory.unlocked_since.value_or(f.now) + kBetterPlaced;
    if (!request.candidate_lives) return;
    const WalPosition theirs = f.seen.peers.answers.at(*request.candidate_lives).position;
    if (theirs.lsn.valid() && is_ahead(f.position, theirs)) request.candidate_lives.reset();
}

// Nobody leads: whether the request is for this member or for another one.
void judge_turn(Facts& f) {
    RequestFacts& request = f.request;
    const FailoverRequest& wanted = *request.wanted;
    bool switchover = !wanted.leader.empty();
    request.wants_me = request.due && wanted.candidate == f.self();
    request.ignores_lag = request.wants_me || (request.due && switchover && wanted.leader != f.self());
    // An operator's failover may go to a member that is not synchronous; a switchover may not.
    f.forced = request.wants_me && !switchover;
    if (f.forced) {
        f.race.synchronous_set_allows = true;
        f.race.votes_suffice = true;
    }
    // The wanted member may be unable to lead (because it lacks commits, for example). After a while the
    // others stop waiting for it.
    Duration chance = std::min<Duration>(kHandover, f.seen.config.ttl);
    auto since = std::max(f.memory.unlocked_since, f.memory.request_since);
    bool chance_is_over = since && f.now >= *since + chance;
    if (!request.due || !f.race.answered || wanted.candidate == f.self() || chance_is_over)
        request.candidate_lives.reset();
    if (switchover) prefer_more_wal(f);
}

}  // namespace

bool is_due(const FailoverRequest& wanted, const DynamicConfig& config, WallTime now) {
    return !wanted.scheduled_at || (*wanted.scheduled_at <= now && !config.pause);
}

MemberName likely_successor(Observation seen, const Memory& memory) {
    auto view = std::make_shared<ClusterView>(*seen.cluster);
    view->failover = FailoverRequest{.leader = seen.self.name};
    seen.cluster = std::move(view);
    return derive(seen, memory, {}).request.likely_successor;
}

void derive_request(Facts& f) {
    if (!f.view.failover || f.view.failover->empty()) return;
    f.request.wanted = &*f.view.failover;
    judge_schedule(f);
    judge_sense(f);
    judge_candidates(f);
    if (f.unlocked) judge_turn(f);
}

}  // namespace pgherd::ha
