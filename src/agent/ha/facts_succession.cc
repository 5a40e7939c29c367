// What clients need not wait for when the primary changes (docs/internals/ha.md, "A crash of the primary" and
// "A planned switchover").
//
// A crash recovery replays the WAL since the last checkpoint, which a standby has replayed already. So what
// the standby has replayed beyond that checkpoint is what a failover saves.
#include <algorithm>

#include "agent/ha/facts.h"

namespace pgherd::ha {

namespace {

// To replay this much takes about as long as a failover.
constexpr std::uint64_t kWorthAFailover = 32 << 20;
constexpr Duration kSlowRecovery = std::chrono::seconds(10);  // whatever there was to replay
constexpr Duration kStandbysAnswer = std::chrono::milliseconds(200);
// Crashes of single processes that follow each other more closely may come from the same statement.
constexpr Duration kSameCause = std::chrono::minutes(10);
constexpr std::uint64_t kLargeCheckpoint = 64 << 20;  // of WAL since the last one
constexpr Duration kMembersFollow = std::chrono::seconds(2);

// The cluster has failed over for such a crash already, and the statement would follow to the next primary.
// Each further crash prolongs that.
bool crashes_again(Facts& f) {
    Memory& m = f.memory;
    if (m.crashed_at && f.now >= *m.crashed_at + kSameCause) m.crashed_at.reset();
    if (!f.seen.pg.process_crashed || !m.recovering_since || m.unfit) return false;
    const bool elsewhere = std::ranges::any_of(f.view.members, [&](const auto& entry) {
        return entry.first != f.self() && entry.second.crashed_lately;
    });
    if (elsewhere || m.crashed_at) m.crashed_at = f.now;
    return m.crashed_at.has_value();
}

bool must_recover(const Facts& f) {
    const PostgresState& pg = f.seen.pg;
    const bool restarts = f.busy && f.seen.running->operation == Operation::restart;
    return f.memory.recovering_since && !restarts && (!f.stopping || pg.writes_ended) && f.former_primary &&
           !f.clean && !pg.standby_configured;
}

bool recovers_slowly(const Facts& f) {
    return f.now >= *f.memory.recovering_since + kSlowRecovery;
}

bool is_ready(const Facts& f, const MemberName& name, const PeerAnswer& answer) {
    return f.view.sync.contains(name) && can_take_over(f, name, answer) && !answer.replay_held &&
           !answer.lacks_slots;
}

std::optional<MemberName> sooner_standby(const Facts& f) {
    if (!voters_can_elect(f)) return std::nullopt;
    for (const auto& [name, answer] : f.seen.peers.answers)
        if (is_ready(f, name, answer) &&
            (recovers_slowly(f) || bytes_between(f.seen.pg.control->redo, answer.replayed) > kWorthAFailover))
            return name;
    return std::nullopt;
}

void judge_crash(Facts& f) {
    SuccessionFacts& facts = f.succession;
    const bool again = crashes_again(f);
    const bool loses_nothing = f.synchronous && f.view.sync.leader == f.self() &&
                               !f.view.sync.standbys.empty() && f.seen.pg.all_commits_wait;
    const bool free_to_choose = f.lock_held && f.seen.store_ok && !f.seen.doubt && !f.paused &&
                                !f.seen.asked.to_end && !f.seen.config.primary_start_timeout_is_set;
    if (!must_recover(f) || !loses_nothing || !free_to_choose || again) return;
    if (f.seen.pg.control->to_recover <= kWorthAFailover && !recovers_slowly(f)) return;
    const PeerRound& round = f.seen.peers;
    const Instant since = *f.memory.recovering_since;
    const bool asked = round.asked >= since;
    if (round_is_fresh(f, since)) facts.sooner = sooner_standby(f);
    facts.ask_due = !facts.sooner && !f.race.in_progress && (!asked || f.race.ask_again);
    if (!(asked && round.complete) && f.now < since + kStandbysAnswer)
        facts.start_waits_until = since + kStandbysAnswer;
}

void judge_handover(Facts& f) {
    SuccessionFacts& facts = f.succession;
    Memory& m = f.memory;
    const bool stops = f.busy && f.seen.running->operation == Operation::stop;
    facts.hands_over = stops && (m.handing_over_to || f.ends) && f.seen.pg.writes_ended && f.clean &&
                       f.seen.store_ok && !f.seen.doubt && !f.standby_cluster;
    if (!facts.hands_over) return;
    const MemberName wanted = m.handing_over_to.value_or(MemberName());
    facts.successor_has_all = std::ranges::any_of(f.seen.peers.answers, [&](const auto& entry) {
        const auto& [name, answer] = entry;
        return (wanted.empty() || name == wanted) && can_take_over(f, name, answer) &&
               answer.position.timeline == f.seen.pg.control->timeline &&
               answer.replayed > f.seen.pg.control->checkpoint;
    });
}

// At full speed it would hold up the clients that have just come back. Only pg_rewind needs it.
void judge_first_checkpoint(Facts& f) {
    Memory& m = f.memory;
    const PostgresState& pg = f.seen.pg;
    const bool large = m.checkpoint_due && pg.primary() && pg.checkpoint.timeline.known() &&
                       pg.checkpoint.timeline < pg.timeline &&
                       bytes_between(pg.checkpoint.lsn, pg.position) > kLargeCheckpoint;
    const bool may_wait_for_it = std::ranges::any_of(f.view.members, [&](const auto& entry) {
        const auto& [name, member] = entry;
        const bool follows = member.streams() && member.timeline == pg.timeline;
        return name != f.self() && !follows && member.state != MemberState::starting;
    });
    if (!large || !may_wait_for_it)
        m.checkpoint_missed.reset();
    else if (!m.checkpoint_missed)
        m.checkpoint_missed = f.now;
    f.succession.checkpoint_can_wait = large && f.now < m.checkpoint_missed.value_or(f.now) + kMembersFollow;
}

}  // namespace

void derive_succession(Facts& f) {
    judge_crash(f);
    judge_handover(f);
    judge_first_checkpoint(f);
}

}  // namespace pgherd::ha
