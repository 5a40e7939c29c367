// Whether this member has all WAL that was acknowledged (docs/internals/ha.md, "A disk that has lost WAL").
//
// A running server knows its position from memory. One that was restarted knows only what its disk has kept,
// which may be less. So its position proves nothing until it has been compared with other copies.
#include <algorithm>
#include <set>

#include "agent/ha/decision.h"
#include "agent/ha/facts.h"
#include "agent/ha/slots.h"
#include "cluster/model/apply_delay.h"

namespace pgherd::ha {

namespace {

// How long a candidate without proof waits for a member to tell its position.
constexpr Duration kMemberStarts = std::chrono::seconds(30);  // its agent is there
constexpr Duration kMemberReturns = std::chrono::seconds(5);  // it is in `sync`, and unreachable
// A member whose record has ended may still receive WAL.
constexpr Duration kStillAMember = std::chrono::minutes(10);

bool is_incomplete(const Observation& seen) {
    const auto& control = seen.pg.control;
    if (!control || !seen.stored_wal || !seen.stored_wal->end.timeline.known()) return false;
    const Lsn end = seen.stored_wal->end.lsn;
    return seen.stored_wal->rewritten || end <= control->checkpoint || end < control->min_recovery_end;
}

void find_position(Facts& f) {
    WalPosition& read = f.memory.wal.end_on_disk;
    if (f.down && f.seen.stored_wal) f.wal.position = read = f.seen.stored_wal->end;
    if (f.down) return;
    f.wal.position = f.position;
    // A restarted server does not count a last record that is unfinished, but its standbys still do.
    if (f.standby && f.memory.led && f.position.lsn.valid()) f.wal.position = std::max(f.position, read);
}

void note_catching_up(Facts& f) {
    const PostgresState& pg = f.seen.pg;
    WalMemory& m = f.memory.wal;
    if (!pg.running() || f.primary || pg.reads_own_wal) m.unready_at = f.now;
    const Member* leader = f.view.leader_member();
    if (!f.standby || !pg.streaming() || !leader || !leader->takes_writes() || f.seen.following != f.leader)
        return;
    // An idle primary may not have told its position yet, and a later one may have less WAL.
    const Lsn primary_at = pg.receiver->latest_end;
    if (!primary_at.valid() && f.wal.behind_store) return;
    m.target = m.run == pg.sessions_since ? std::min(m.target, primary_at) : primary_at;
    m.run = pg.sessions_since;
}

void compare_with_store(Facts& f) {
    const auto& known = f.view.status.acknowledged;
    if (!f.synchronous || !known || known->system_id != f.system_id) return;
    f.wal.acknowledged = known->position;
    f.wal.behind_store = f.wal.position.lsn.valid() && is_ahead(known->position, f.wal.position);
}

// More than `quorum` voters include one that has confirmed the last commit.
bool voters_vouch(const Facts& f, Instant since) {
    const SyncRecord& sync = f.view.sync;
    const auto vouches = [&](const MemberName& name) {
        if (name == f.self()) return has_verified_wal(f.seen.pg, f.memory);
        const PeerAnswer answer = answer_of(f, name);
        // A member that takes the lock before the lease ends fetches from the voters afterwards.
        const bool has_no_more = f.takeover.misses_leader || !is_ahead(answer.position, f.wal.position);
        return round_is_fresh(f, since) && answer.position.lsn.valid() && !answer.wal_unverified &&
               has_no_more;
    };
    return std::ranges::count_if(sync.standbys, vouches) > sync.quorum;
}

// The other members that may have WAL.
std::set<MemberName> other_copies(const Facts& f) {
    std::set<MemberName> copies(f.view.sync.standbys.begin(), f.view.sync.standbys.end());
    copies.insert({f.view.sync.leader, f.memory.wal.ahead});
    for (const auto& [name, last] : f.seen.last_in_store)
        if (f.now - last < kStillAMember) copies.insert(name);
    for (const auto& [name, member] : f.view.members) copies.insert(name);
    std::erase_if(copies, [&](const MemberName& name) {
        const Member* member = f.view.member(name);
        const bool has_no_data =
            member && member->role == Role::uninitialized && member->state != MemberState::creating_replica;
        return name.empty() || name == f.self() || has_no_data;
    });
    return copies;
}

// Whether a member that has not told its position is about to.
bool is_starting(const Facts& f, const MemberName& name) {
    const Member* member = f.view.member(name);
    if (!member || member->state == MemberState::start_failed) return false;
    // A restarted delayed standby knows its position only when its delay is over.
    if (member->running()) return answer_of(f, name).reachable && !waits_out_delay(*member);
    // A primary that has handed over stays down until its successor leads.
    return member->role == Role::replica || member->state == MemberState::starting;
}

void wait_for_member(Facts& f, const MemberName& name, Duration waited) {
    if (waited >= (f.synchronous ? kMemberStarts : kBetterPlaced)) return;
    Instant& starting_at = f.memory.wal.starting_at;
    if (is_starting(f, name)) starting_at = f.now;
    const Member* member = f.view.member(name);
    const bool in_set = f.view.sync.leader == name || f.view.sync.contains(name);
    const bool may_return =
        in_set && (!member || member->running()) && !f.memory.led && waited < kMemberReturns;
    // A member that has just finished its start is asked once more.
    if (may_return || (!f.wal.everybody.empty() && f.seen.peers.asked <= starting_at)) f.wal.awaits = true;
}

void compare_with_members(Facts& f, Instant since) {
    WalFacts& wal = f.wal;
    WalMemory& m = f.memory.wal;
    for (const auto& [name, member] : f.view.members)
        if (name != f.self()) wal.everybody.push_back(name);
    const bool fresh = round_is_fresh(f, since);
    wal.compared = std::ranges::all_of(wal.everybody, [&](const MemberName& name) {
        return fresh && f.seen.peers.complete && f.seen.peers.answers.contains(name);
    });
    wal.all_told = true;
    WalPosition most = wal.position;
    for (const MemberName& name : other_copies(f)) {
        WalPosition theirs = fresh ? answer_of(f, name).position : WalPosition{};
        if (!theirs.lsn.valid()) {
            wal.all_told = false;
            wait_for_member(f, name, f.now - since);
            if (name == m.ahead) theirs = m.ahead_at;
        }
        if (!is_ahead(theirs, most)) continue;
        wal.ahead = name;
        most = theirs;
    }
    m.ahead = wal.ahead.value_or(MemberName());
    m.ahead_at = most;
}

// If the record of a member ended before this agent started, the agent knows it only by its slot.
bool retains_slot_of_unknown_member(const Facts& f) {
    std::set<std::string> slots(f.view.status.retain_slots.begin(), f.view.status.retain_slots.end());
    slots.erase(slot_name(f.self()));
    for (const auto& [name, member] : f.view.members) slots.erase(slot_name(name));
    for (const auto& [name, last] : f.seen.last_in_store) slots.erase(slot_name(name));
    return !slots.empty();
}

void judge_stopped_instance(Facts& f) {
    WalFacts& wal = f.wal;
    wal.rewritten = f.seen.stored_wal->rewritten || f.memory.wal.adoption == WalMemory::Adoption::replaced;
    wal.incomplete = wal.rewritten || is_incomplete(f.seen);
    if (!wal.position.timeline.known() || !f.former_primary || f.seen.pg.standby_configured) return;
    if (f.lock_recorded) compare_with_members(f, f.seen.stored_wal->read_at);
    if (retains_slot_of_unknown_member(f)) wal.all_told = false;
    if (!f.rejoin.upstream_known) return;
    wal.ends_before_fork =
        !f.clean && std::ranges::any_of(f.seen.upstream->switchpoints, [&](const auto& left) {
            return left.first == wal.position.timeline && left.second > wal.position.lsn;
        });
}

// How far the other members have replayed this primary's timeline. Patroni may publish its leader's timeline.
WalPosition replayed_by_standbys(const Facts& f) {
    WalPosition most;
    for (const auto& [name, member] : f.view.members)
        if (name != f.self() && member.era && member.replay_lsn && member.timeline == f.position.timeline)
            most = std::max(most, WalPosition{*member.timeline, *member.replay_lsn});
    return most;
}

// An administrator accepts a loss by a failover to this member, or by starting the last copy in a pause.
// Any other server that is up may have the lost commits: the position in its record can be seconds old.
// A new agent that finds PostgreSQL running cannot know whether one was up at the start, and accepts nothing.
void note_start_of_last_copy(Facts& f) {
    const bool runs_alone = std::ranges::none_of(f.view.members, [&](const auto& entry) {
        using enum MemberState;
        const MemberState state = entry.second.state;
        return entry.first != f.self() && (state == running || state == starting || state == restarting);
    });
    bool& may_accept = f.memory.wal.may_accept_loss;
    may_accept = f.down || (may_accept && f.paused && runs_alone);
}

// A primary that was started by hand has recovered whatever WAL was left, and gone on from there.
void judge_adopted_primary(Facts& f) {
    using Adoption = WalMemory::Adoption;
    Adoption& adoption = f.memory.wal.adoption;
    const PostgresState& pg = f.seen.pg;
    if (f.standby || !f.data_valid || (f.down && adoption != Adoption::replaced)) adoption = Adoption::none;
    if (!pg.primary() || adoption == Adoption::accepted) return;
    adoption = Adoption::none;
    if (pg.ours || !f.registered) return;
    if (f.seen.adopted_wal == AdoptedWal::unread) {
        WalPosition known = replayed_by_standbys(f);
        if (f.wal.acknowledged.timeline == f.position.timeline) known = std::max(known, f.wal.acknowledged);
        if (!known.lsn.valid()) return;
        adoption = Adoption::unchecked;
        f.wal.to_check = known;
    } else if (f.seen.adopted_wal == AdoptedWal::replaced) {
        f.wal.replaced = !is_forced_here(f) && !f.memory.wal.may_accept_loss;
        adoption = f.wal.replaced ? Adoption::replaced : Adoption::accepted;
    }
}

void look_for_proof(Facts& f, Instant since) {
    WalFacts& wal = f.wal;
    Memory& m = f.memory;
    // Once this member has made `sync` its own, the voters by which it has counted are no longer in it.
    const bool has_the_set = f.view.sync.leader == f.self();
    wal.vouched = m.wal.vouched =
        is_forced_here(f) || voters_vouch(f, since) || (has_the_set && m.wal.vouched);
    if (!wal.vouched) wal.unverified_from = std::max(own_timeline(f), Timeline{1});
    if (is_forced_here(f)) wal.behind_store = false;
    // A verified standby asks the voters first, whose answers usually are the proof.
    const bool has_counted = f.lock_recorded || (f.race.answered && f.race.votes_suffice);
    wal.suspect = !wal.vouched && (has_counted || !has_verified_wal(f.seen.pg, m));
}

void judge_candidate(Facts& f) {
    const Memory& m = f.memory;
    const Instant since = std::max(
        {m.wal.unready_at, m.unlocked_since.value_or(Instant{}), m.missed_since.value_or(Instant{})});
    // With asynchronous replication an election is all the comparison that there is. A server that was
    // restarted under its lock has had none.
    if (f.synchronous)
        look_for_proof(f, since);
    else
        f.wal.suspect = f.lock_recorded && m.wal.unready_at >= m.leader_since && !is_forced_here(f);
    if (f.wal.suspect && f.position.lsn.valid()) compare_with_members(f, since);
    // What the last leader has written beyond its last acknowledged commit is not worth waiting for if no
    // member has it.
    if (f.synchronous && f.view.status.acknowledged && f.wal.all_told && !f.wal.ahead && !f.wal.behind_store)
        f.race.lags = false;
}

void forget_what_is_over(Facts& f) {
    WalMemory& m = f.memory.wal;
    const Member* leader = f.view.leader_member();
    if (f.primary || (f.another_leads && leader && leader->takes_writes())) m.ahead = {};
    if (f.down || f.primary || f.another_leads) m.vouched = false;
    if (f.down) m.claim_before_start = f.view.claim.modified;
}

}  // namespace

bool has_verified_wal(const PostgresState& pg, const Memory& memory) {
    return pg.sessions_since == memory.wal.run && pg.position >= memory.wal.target;
}

bool replays_own_wal_first(const Observation& seen) {
    if (!seen.cluster || !seen.stored_wal || is_incomplete(seen)) return false;
    const TimelineClaim& claim = seen.cluster->claim;
    const Timeline own = seen.stored_wal->end.timeline;
    // The history file of a promotion that was cut short would keep this member from fetching more WAL.
    const bool promoted_in_vain = claim.member == seen.self.name && own.known() && own < claim.timeline;
    return claim.unverified.contains(own) || (promoted_in_vain && !seen.config.standby_cluster);
}

void derive_wal(Facts& f) {
    find_position(f);
    compare_with_store(f);
    note_catching_up(f);
    note_start_of_last_copy(f);
    forget_what_is_over(f);
    if (f.standby_cluster) {
        f.memory.wal.adoption = WalMemory::Adoption::none;
        return;
    }
    judge_adopted_primary(f);
    if (f.down && f.seen.stored_wal) judge_stopped_instance(f);
    if (f.standby && (!f.another_leads || f.takeover.misses_leader)) judge_candidate(f);
}

}  // namespace pgherd::ha
