// Who may take the lock: the comparison with the other members.
#include <algorithm>
#include <tuple>

#include "agent/ha/facts.h"
#include "cluster/model/damaged.h"

namespace pgherd::ha {

Timeline own_timeline(const Facts& f) {
    if (f.position.timeline.known()) return f.position.timeline;
    const TimelineClaim& claim = f.view.claim;
    if (claim.member == f.self() && claim.modified == f.memory.claim_used) return claim.timeline;
    return f.seen.pg.control ? f.seen.pg.control->timeline : Timeline{};
}

namespace {

constexpr Duration kRoundIsFresh = std::chrono::seconds(5);

bool in_synchronous_set(const Facts& f, const MemberName& name) {
    return f.view.sync.leader == name || f.view.sync.contains(name);
}

// A member that does not say how much room it has counts as one that has enough.
bool has_room(const PeerAnswer& answer, std::uint64_t wanted) {
    return !answer.room || *answer.room >= wanted;
}

std::string_view why_ineligible(const PeerAnswer& answer) {
    if (!answer.reachable) return "its agent is unreachable";
    if (answer.nofailover) return "it is tagged nofailover, or is about to stop";
    if (answer.watchdog_failed) return "its watchdog has failed";
    return {};
}

// Members of the synchronous set have answered, and none of them may lead.
bool only_bystanders_are_synchronous(const Facts& f) {
    bool any = false;
    for (const auto& [name, answer] : f.seen.peers.answers) {
        if (!answer.reachable || !answer.in_recovery || !in_synchronous_set(f, name)) continue;
        if (is_eligible(answer)) return false;
        any = any || f.view.sync.contains(name);
    }
    return any;
}

// Each standby in `sync` has every acknowledged commit. So has this member, if it has all WAL of one of them.
bool has_all_of_a_bystander(const Facts& f) {
    if (!f.race.asked_lately || !only_bystanders_are_synchronous(f) || !f.position.lsn.valid()) return false;
    return std::ranges::any_of(f.seen.peers.answers, [&](const auto& entry) {
        const auto& [name, answer] = entry;
        return f.view.sync.contains(name) && answer.in_recovery && answer.position.lsn.valid() &&
               !is_ahead(answer.position, f.position);
    });
}

// For a moment after the leader has gone, a member waits for one that might be the better leader.
bool is_early(const Facts& f, Duration moment = kBetterPlaced) {
    const auto since = f.takeover.misses_leader ? f.memory.missed_since : f.memory.unlocked_since;
    return since && f.now < *since + moment;
}

// Whether the former leader has named this member as its successor, so that sessions are prepared there.
bool is_expected(const Facts& f, const MemberName& name) {
    return std::ranges::any_of(f.view.members,
                               [&](const auto& entry) { return entry.second.successor == name; });
}

// In a switchover a standby that is slightly behind is about to receive the rest of the former primary's WAL.
bool is_sound_successor(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    const auto& request = f.view.failover;
    const bool any_successor =
        request && !request->leader.empty() && request->candidate.empty() && request->leader != name;
    return any_successor && is_early(f) && has_damage(f, f.self()) && !has_damage(f, name) &&
           can_take_over(f, name, answer);
}

// Whether a member with as much WAL is the better leader. Patroni compares priorities alone, and must not
// wait for this member while this one waits for it. So all else counts for a moment only.
bool is_better_placed(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    const PostgresState& pg = f.seen.pg;
    const bool early = is_early(f);
    const bool held_here = pg.replay_paused || (pg.replay_held && pg.replay_held != ReplayObstacle::delay);
    // A sound member is not worth waiting for if it could not be promoted at once.
    const bool damage_counts = early && !held_here && !answer.replay_held;
    const auto rank = [&](const MemberName& member, bool room, bool lacks_slots, bool backlog, int priority,
                          bool held) {
        return std::tuple(room, !(early && lacks_slots), !(early && backlog),
                          !(damage_counts && has_damage(f, member)), priority, !(early && held),
                          early && is_expected(f, member));
    };
    return rank(name, has_room(answer, kLeastRoom), answer.lacks_slots,
                has_backlog(answer.replayed, answer.position.lsn), answer.priority, answer.replay_held) >
           rank(f.self(), !f.memory.disk_full, f.seen.would_lose_slots, has_backlog(pg.replayed, pg.position),
                f.seen.self.priority, held_here);
}

void choose_others(Facts& f) {
    for (const auto& [name, member] : f.view.members) {
        if (name == f.self()) continue;
        // Without a synchronous set, any standby may be the one with the most WAL.
        bool matters = member.tags.may_lead() || (!f.synchronous && member.running()) ||
                       member.role == Role::primary || (f.synchronous && in_synchronous_set(f, name)) ||
                       std::ranges::count(f.seen.former_voters, name) > 0;
        if (matters) f.race.others.push_back(name);
    }
    for (const auto& [name, url] : f.view.failsafe)
        if (f.seen.config.failsafe_mode && name != f.self() && !f.view.member(name))
            f.race.others.push_back(name);
}

// Makes all checks of why_cannot_take_over() except the comparison of timelines.
std::string_view why_not_close(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    if (!f.view.member(name)) return "its record in the store has expired";
    if (const auto why = why_ineligible(answer); !why.empty()) return why;
    if (!answer.in_recovery || !answer.position.lsn.valid()) return "it is not running as a standby";
    if (!has_room(answer, kLeastRoom)) return "its disk is almost full";
    // In a switchover nobody has to wait for WAL that is fetched.
    const bool may_fetch = !f.view.failover && only_bystanders_are_synchronous(f);
    if (f.synchronous && !f.view.sync.contains(name) && !may_fetch) return "it is not synchronous";
    Lsn mine = f.seen.pg.position.valid() ? f.seen.pg.position : f.view.status.optime.value_or(Lsn{});
    std::int64_t limit = f.seen.config.maximum_lag_on_failover;
    if (limit >= 0 && bytes_between(answer.position.lsn, mine) > std::uint64_t(limit))
        return "its lag exceeds maximum_lag_on_failover";
    return {};
}

// The standby has not followed this primary to its timeline yet, but everything that it has is in this
// primary's history. A synchronous standby also has everything that was acknowledged.
bool is_on_an_earlier_timeline(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    if (!why_not_close(f, name, answer).empty() || f.seen.config.check_timeline) return false;
    if (answer.position.timeline < f.view.claim.restored) return false;
    auto left = std::ranges::find(f.view.history, answer.position.timeline, &HistoryLine::timeline);
    return left != f.view.history.end() && (f.synchronous || answer.position.lsn <= left->lsn);
}

void judge_round(Facts& f) {
    const PeerRound& round = f.seen.peers;
    RaceFacts& race = f.race;
    bool asked = round.asked != Instant{};
    race.in_progress = asked && !round.complete;
    bool recent = round.complete && round_is_fresh(f);
    const auto& since = f.takeover.misses_leader ? f.memory.missed_since : f.memory.unlocked_since;
    race.recent = recent && since && round.asked >= *since;
    race.asked_lately = recent && (race.recent || f.lock_recorded);
    race.answered = race.others.empty() || race.recent;
    race.ask_again = !race.in_progress && !race.others.empty() && f.now - round.asked >= kAskAgain;
    f.failover_known = race.others.empty() || recent;
    if (!recent) return;
    // What fills this disk may fill those of the others at the same time, which their answers tell a little
    // later.
    const auto& full_since = f.memory.disk_full_since;
    const bool shows_others_room = !full_since || round.asked >= *full_since + kOthersFillUp;
    const bool may_hand_over = shows_others_room && voters_can_elect(f);
    for (const auto& [name, answer] : round.answers) {
        if (can_take_over(f, name, answer)) {
            f.failover_possible = true;
            f.room_elsewhere = f.room_elsewhere || (may_hand_over && has_room(answer, kRoomToTakeOver));
        }
        if (is_on_an_earlier_timeline(f, name, answer)) f.failover_possible_with_loss = true;
    }
}

// The record `sync` is this member's, and a candidate needs more votes than there are voters. So nobody else
// may lead. That happens when the record was taken over for a promotion that never came. WAL that others have
// beyond ours was never acknowledged, so it is no reason to wait.
bool leads_alone(const Facts& f) {
    const SyncRecord& sync = f.view.sync;
    return f.synchronous && sync.leader == f.self() && !sync.standbys.empty() &&
           sync.quorum >= static_cast<int>(sync.standbys.size());
}

// The other member may be unable to lead for a reason that its answer does not show, so the wait is limited.
bool leaves_the_lock_to(const Facts& f, const PeerAnswer& answer) {
    if (!f.seen.unreachable || f.primary || !answer.position.lsn.valid()) return false;
    const bool has_no_commit_alone = f.synchronous && !in_synchronous_set(f, f.self());
    return (has_no_commit_alone || !is_ahead(f.position, answer.position)) &&
           is_early(f, std::min<Duration>(kHandover, f.seen.config.ttl));
}

void compare_with(Facts& f, const MemberName& name, const PeerAnswer& answer) {
    RaceFacts& race = f.race;
    if (answer.reachable && !answer.in_recovery) {
        if (!race.primary) race.primary = name;
        if (answer.position.timeline > f.position.timeline) race.primary_is_newer = true;
    }
    if (!is_eligible(answer) || !answer.in_recovery) return;
    // Every member of the synchronous set has each acknowledged commit. So nobody outside of it can have one
    // that we lack.
    if (f.synchronous && (!in_synchronous_set(f, name) || f.view.sync.leader == name)) return;
    // On a primary our own position may be older than the standby's answer, so only the timeline is compared.
    bool ahead =
        f.primary ? answer.position.timeline > f.position.timeline : is_ahead(answer.position, f.position);
    if (ahead && !race.ahead && !leads_alone(f)) race.ahead = name;
    const bool reads = answer.position.timeline.known() && !answer.position.lsn.valid();
    if (reads && !f.synchronous && !f.primary && is_early(f)) race.undecided = name;
    bool equal = (answer.position.lsn == f.position.lsn || is_sound_successor(f, name, answer)) && !f.primary;
    bool former_leader = f.view.sync.leader == f.self() && f.synchronous;
    if (equal && !former_leader && is_better_placed(f, name, answer) && !race.preferred)
        race.preferred = name;
    if (leaves_the_lock_to(f, answer)) race.reachable = name;
}

// Whether a member may lead without the store, so that we do not see it. It does not if it says so itself, or
// if its record (which ends with its lease) says so.
bool may_lead_unseen(const Facts& f, const MemberName& name) {
    if (name.empty() || name == f.self()) return false;
    const Member* member = f.view.member(name);
    const PeerAnswer answer = answer_of(f, name);
    bool says_no = f.race.asked_lately && answer.reachable && answer.in_recovery;
    return !says_no && (!member || member->role == Role::primary);
}

// Whether a member that is back may have WAL that only its PostgreSQL can tell of, once that runs.
bool comes_up(const Facts& f, const MemberName& name) {
    const Member* member = f.view.member(name);
    if (!member || !member->tags.may_lead() || member->role == Role::uninitialized ||
        member->state == MemberState::start_failed)
        return false;
    return !f.race.asked_lately || !answer_of(f, name).position.lsn.valid();
}

// A leader without the store asks everybody in the failsafe list. So a member of the list knows of it, unless
// its agent was started later. Who is not in the list was away, and may lack what the others have written.
void judge_failsafe(Facts& f) {
    const auto& list = f.view.failsafe;
    bool knows = list.contains(f.self()) && !f.failsafe_unsure;
    if (!f.seen.config.failsafe_mode || list.empty() || knows) return;
    for (const auto& [name, url] : list)
        if (may_lead_unseen(f, name) || (!list.contains(f.self()) && name != f.self() && comes_up(f, name)))
            f.race.failsafe_forbids = true;
}

// Counts the voters that have not confirmed the leader of the record. A candidate needs more than `quorum` of
// them (failsafe.h).
void count_free_voters(Facts& f) {
    const SyncRecord& sync = f.view.sync;
    const PeerRound& round = f.seen.peers;
    bool listed = f.view.failsafe.contains(sync.leader);
    if (!listed || !confirmations_needed(sync) || !may_lead_unseen(f, sync.leader)) return;
    bool answers_hold = round.asked != Instant{} && f.now - round.asked <= kVoteHolds;
    int free = 0;
    bool bound = f.failsafe_leader_lives;
    for (const MemberName& name : sync.standbys) {
        if (name == f.self()) free += !f.failsafe_leader_lives && !f.failsafe_unsure;
        auto found = round.answers.find(name);
        if (!answers_hold || found == round.answers.end() || name == f.self()) continue;
        const PeerAnswer& answer = found->second;
        free += answer.reachable && !answer.failsafe_bound && !answer.failsafe_unsure;
        bound = bound || answer.failsafe_bound;
    }
    f.race.voters_may_keep_leader = (f.seen.config.failsafe_mode || bound) && free <= sync.quorum;
}

bool by_quorum(const Facts& f) {
    return f.view.sync.quorum > 0 || f.seen.config.synchronous_mode == SynchronousMode::quorum;
}

void count_votes(Facts& f) {
    if (!f.synchronous || !by_quorum(f)) return;
    const SyncRecord& sync = f.view.sync;
    int votes = sync.contains(f.self()) ? 0 : -1;
    for (const auto& [name, answer] : f.seen.peers.answers) {
        // Who takes the lock before the lease ends fetches from the voters afterwards.
        const bool fetched_later = f.takeover.misses_leader && !is_eligible(answer);
        if (f.race.recent && sync.contains(name) && answer.reachable && answer.in_recovery &&
            answer.position.lsn.valid() && (fetched_later || !is_ahead(answer.position, f.position)))
            ++votes;
    }
    bool former_leader = sync.leader == f.self() && !f.race.ahead;
    f.race.votes_suffice = votes >= sync.quorum || former_leader;
}

// The record that this member last saw may be older than the one that was lost, so no quorum of its members
// is enough. A primary that still runs has every commit itself.
void miss_former_voters(Facts& f) {
    if (!f.standby) return;
    for (const MemberName& name : f.seen.former_voters) {
        const Member* member = f.view.member(name);
        const bool cannot_help = member && member->role == Role::uninitialized;
        const WalPosition theirs = answer_of(f, name).position;
        const bool has_no_more = f.race.recent && theirs.lsn.valid() && !is_ahead(theirs, f.position);
        if (name != f.self() && !cannot_help && !has_no_more && !f.race.missing) f.race.missing = name;
    }
}

void judge_self(Facts& f) {
    RaceFacts& race = f.race;
    const DynamicConfig& config = f.seen.config;
    bool named = f.synchronous && !by_quorum(f);
    race.synchronous_set_allows = !named || in_synchronous_set(f, f.self()) || has_all_of_a_bystander(f);
    // A leader that died right after its promotion has left the position of its predecessor in the store.
    const bool outdated =
        f.position.timeline == f.view.claim.timeline && f.seen.status_written < f.view.claim.modified;
    if (const auto& last = f.view.status.optime; last && !outdated && config.maximum_lag_on_failover >= 0)
        race.lags = !f.primary &&
                    bytes_between(f.position.lsn, *last) > std::uint64_t(config.maximum_lag_on_failover);
    // Who has taken the synchronous set over has every acknowledged commit, and may be the only one to lead.
    const bool has_the_set = f.standby && f.synchronous && f.view.sync.leader == f.self();
    if (!f.view.history.empty() && (config.check_timeline || f.primary) && !has_the_set)
        race.timeline_too_low = f.position.timeline.value <= f.view.history.back().timeline.value;
    bool asked_to_leave =
        f.view.failover && f.view.failover->leader == f.self() && !f.view.failover->scheduled_at;
    bool handing_over = f.memory.handing_over_to && !f.memory.handover_timed_out;
    Duration chance = std::min<Duration>(kHandover, config.ttl);
    bool chance_is_over = f.memory.unlocked_since && f.now >= *f.memory.unlocked_since + chance;
    race.stands_back = handing_over || (asked_to_leave && !f.primary && !chance_is_over);
}

}  // namespace

bool is_ahead(const WalPosition& peer, const WalPosition& mine) {
    if (!peer.lsn.valid()) return false;
    return peer.timeline.known() && mine.timeline.known() ? peer > mine : peer.lsn > mine.lsn;
}

bool round_is_fresh(const Facts& f, Instant since) {
    const Instant asked = f.seen.peers.asked;
    return asked != Instant{} && asked >= since && f.now - asked <= kRoundIsFresh;
}

// This member also goes by its record, so that all members rank it alike.
bool has_damage(const Facts& f, const MemberName& name) {
    const Member* member = f.view.member(name);
    return member && is_damaged(member->tags);
}

bool is_eligible(const PeerAnswer& answer) {
    return why_ineligible(answer).empty();
}

std::string_view why_cannot_take_over(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    if (const std::string_view why = why_not_close(f, name, answer); !why.empty()) return why;
    const Timeline theirs = answer.position.timeline, mine = own_timeline(f);
    return theirs.known() && mine.known() && theirs != mine ? "it is on another timeline" : "";
}

bool can_take_over(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    return why_cannot_take_over(f, name, answer).empty();
}

bool voters_can_elect(const Facts& f) {
    const auto votes = std::ranges::count_if(f.seen.peers.answers, [&](const auto& entry) {
        const auto& [name, answer] = entry;
        return f.view.sync.contains(name) && answer.in_recovery && answer.position.lsn.valid() &&
               !answer.wal_unverified;
    });
    return !f.synchronous || votes > f.view.sync.quorum;
}

void derive_race(Facts& f) {
    choose_others(f);
    judge_round(f);
    judge_self(f);
    judge_failsafe(f);
    count_free_voters(f);
    for (const auto& [name, answer] : f.seen.peers.answers)
        if (f.race.recent && name != f.self()) compare_with(f, name, answer);
    count_votes(f);
    miss_former_voters(f);
}

}  // namespace pgherd::ha
