// What keeps a standby from serving or from leading, and can be mended: it is stuck, or it lacks WAL that
// only a member has which may not lead.
#include <utility>

#include "agent/ha/facts.h"

namespace pgherd::ha {

namespace {

// One record can take long to replay, and a restart replays everything since the last restartpoint again.
constexpr Duration kLongestRecord = std::chrono::seconds(60);

bool was_restarted_for_the_leader(const Facts& f) {
    return f.memory.restarted_for == f.view.leader->modified;
}

// The process that replays also starts the one that receives, so it may hang with nothing left to replay.
bool should_stream(const Facts& f) {
    return !f.seen.pg.streaming() && !f.seen.pg.replay_paused && !f.rejoin.upstream.empty() &&
           !was_restarted_for_the_leader(f);
}

// The leader has put the agent's account right, but that arrives only by replication. An agent that cannot
// log in points its server to the leader by starting it.
bool is_locked_out(const Facts& f) {
    return !f.seen.pg.in_recovery && f.seen.pg.troubles.contains("accounts") && f.another_leads &&
           !was_restarted_for_the_leader(f);
}

// How long the standby may be like this before it is restarted. Nothing: a restart would not help.
std::optional<Duration> patience_with_standby(const Facts& f, bool needed) {
    const PostgresState& pg = f.seen.pg;
    if (!pg.running() || f.may_write) return std::nullopt;
    if (pg.logins == Logins::unanswered) return needed ? Duration{} : kUnanswered;
    if (is_locked_out(f)) return kUnanswered;
    if (!f.standby) return std::nullopt;
    if (!pg.replay_held && pg.troubles.contains("unreadable-wal")) return Duration{};
    if (!pg.replay_held) return should_stream(f) ? std::optional(kLongestRecord) : std::nullopt;
    // A second restart at one position would meet the same record. With nothing left to replay there is
    // no such record, so a restart can still help.
    const bool only_hangs =
        pg.replay_held == ReplayObstacle::unknown && !pg.reads_own_wal && pg.replayed >= pg.received;
    if (pg.replayed == f.memory.restarted_at && !only_hangs) return std::nullopt;
    switch (*pg.replay_held) {
        case ReplayObstacle::low_limits: return Duration{};
        case ReplayObstacle::unknown: return needed ? kUnanswered : kLongestRecord;
        case ReplayObstacle::restore_command: return kLongestRecord;
        case ReplayObstacle::readers:
        case ReplayObstacle::paused:
        case ReplayObstacle::delay: break;
    }
    return std::nullopt;
}

}  // namespace

bool has_backlog(Lsn replayed, Lsn received) {
    return replayed.valid() && bytes_between(replayed, received) > kReplayBacklog;
}

void derive_stuck(Facts& f) {
    const bool needed = f.unlocked || f.lock_recorded || f.takeover.leader_is_gone;
    const PostgresState& pg = f.seen.pg;
    if (f.standby && !pg.reads_own_wal && !pg.replay_held && pg.replayed >= pg.received)
        f.memory.restarted_at = {};
    auto& since = f.memory.stuck_since;
    const auto patience = patience_with_standby(f, needed);
    const bool unseen = pg.running() && !pg.in_recovery;  // one look may go unanswered
    if (!patience && !unseen) since.reset();
    if (!patience) return;
    const bool has_moved = std::exchange(f.memory.stuck_at, pg.replayed) != pg.replayed;
    if (!since || (has_moved && pg.logins != Logins::unanswered)) since = f.now;
    const bool hangs = pg.logins == Logins::unanswered;
    const bool only_idle = !hangs && f.standby && !pg.replay_held;
    // A restart helps such a one only if the leader would let it stream.
    f.stuck.ask_leader = only_idle && f.rejoin.history == History::unknown && f.now >= *since + kCompareAgain;
    if (only_idle && f.rejoin.history != History::shared) return;
    f.stuck.restart_at = *since + *patience;
    // A promotion ends a restore_command by itself.
    f.stuck.hinders_promotion =
        hangs || (pg.replay_held && pg.replay_held != ReplayObstacle::restore_command);
}

// Chooses the member to fetch WAL from: one that has more than this candidate, but may not lead. Fetching
// lasts as long as the candidate needs that WAL to be elected. If it does not, the fetch only delays clients,
// so it is limited to the first moments of an asynchronous election.
void derive_fetch(Facts& f) {
    RaceFacts& race = f.race;
    if (!f.unlocked || !f.standby || !f.position.lsn.valid() || !race.recent || race.ahead || race.primary)
        return;
    const bool needed = !race.synchronous_set_allows || !race.votes_suffice || race.lags || race.missing;
    const bool early = !f.synchronous && f.now < f.memory.unlocked_since.value_or(f.now) + kBetterPlaced;
    if (!needed && !early) return;
    // A standby that still streams stays with its upstream, which may be a leader in failsafe mode. It leaves
    // only an upstream that reports being a standby with no more WAL.
    const PeerAnswer upstream = answer_of(f, f.seen.former_upstream.value_or({}).member);
    const bool upstream_has_no_more =
        upstream.in_recovery && upstream.position.lsn.valid() && !is_ahead(upstream.position, f.position);
    WalPosition most = f.position;
    for (const auto& [name, answer] : f.seen.peers.answers) {
        const bool counts = !f.synchronous || f.view.sync.contains(name);
        const bool free = !f.seen.pg.streaming() || f.seen.following == name || upstream_has_no_more;
        const bool never_leads = answer.reachable && !is_eligible(answer);
        if (!counts || !free || !never_leads || !answer.in_recovery || !is_ahead(answer.position, most))
            continue;
        race.source = name;
        most = answer.position;
    }
}

}  // namespace pgherd::ha
