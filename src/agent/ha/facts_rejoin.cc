// Whom to follow, and whether this data directory can.
//
// The leader's history tells where each earlier timeline ended. WAL of this member beyond that point is not
// in the leader's history.
#include <algorithm>

#include "agent/ha/facts.h"
#include "cluster/model/apply_delay.h"
#include "cluster/model/damaged.h"

namespace pgherd::ha {

namespace {

bool leads_as_primary(const Facts& f, const Member& member) {
    return f.standby_cluster ? member.running() : member.takes_writes();
}

void judge_answer(Facts& f) {
    const auto& answer = f.seen.upstream;
    const Member* leader = f.view.leader_member();
    const Timeline newest = leader ? leader->timeline.value_or(Timeline{}) : Timeline{};
    // Leaders of standby clusters may be rewound, also to a lower one.
    const bool behind = f.standby_cluster && newest.known() && newest < f.position.timeline;
    f.rejoin.leader_has_moved = f.position.timeline.known() && (newest > f.position.timeline || behind);
    f.rejoin.remote = f.standby_cluster && f.lock_recorded && !f.seen.config.standby_cluster->host.empty();
    const MemberName source = f.rejoin.remote ? MemberName() : f.leader;
    bool about_this = (f.another_leads || f.rejoin.remote) && answer && answer->member == source &&
                      answer->leader_revision == f.view.leader->modified;
    // A leader whose data was restored has another history in the same leadership.
    if (!f.rejoin.remote && about_this && answer->ok && (!answer->in_recovery || f.standby_cluster) &&
        answer->timeline < newest)
        about_this = false;
    // A standby leader that was rewound may be on a lower timeline, which keeps this standby from starting.
    if (f.standby_cluster && f.another_leads && about_this && f.start_failed &&
        answer->at < f.seen.finished->at)
        about_this = false;
    // The remote cluster changes its primary without telling this one.
    // An answer of the other site from before its promotion would show this member's last WAL as diverged.
    const bool outdated = f.rejoin.remote && about_this && f.site.state &&
                          !(f.site.source_serves && answer->ok && !answer->in_recovery &&
                            answer->timeline == f.site.other->position.timeline);
    if (f.rejoin.remote && about_this && f.now - answer->at >= (outdated ? kAskAgain : kCompareAgain))
        about_this = false;
    f.rejoin.upstream_known =
        about_this && !outdated && answer->ok && (!answer->in_recovery || f.standby_cluster);
    f.rejoin.leader_promotes = f.another_leads && leader && leader->running() &&
                               !leads_as_primary(f, *leader) && f.now - f.memory.leader_since < kAskAgain;
    f.rejoin.ask_due = (f.another_leads || f.rejoin.remote) && !f.rejoin.upstream_known &&
                       !f.rejoin.leader_promotes &&
                       (!about_this || (!f.rejoin.remote && f.now - answer->at >= kAskUpstreamAgain));
    f.rejoin.leader_cannot_start = leader && leader->state == MemberState::start_failed;
    f.rejoin.leader_checkpointed =
        leader && leads_as_primary(f, *leader) && leader->checkpoint_after_promote.value_or(true);
}

// The end of this member's own history, as far as it is certain.
struct End {
    Timeline timeline;
    Lsn lsn;
    bool certain = true;  // nothing was written beyond
    bool record = false;  // `lsn` is where the last record begins, not where it ends
};

End end_of_history(const Facts& f) {
    const PostgresState& pg = f.seen.pg;
    if (pg.running()) {
        Timeline timeline = pg.timeline;
        if (pg.streaming()) timeline = std::max(timeline, pg.receiver->timeline);
        return {timeline, pg.position};
    }
    // Until PostgreSQL is down, the control data is from before its start.
    if (!pg.control || !f.down) return {};
    const ControlData& control = *pg.control;
    if (f.former_primary) return {control.timeline, control.checkpoint, f.clean, true};
    // A stopped standby may have received more WAL than its control file says. It is compared again when it
    // runs.
    return {std::max(control.timeline, control.min_recovery_timeline),
            std::max(control.min_recovery_end, control.checkpoint)};
}

// The control file of a base backup that has never started looks like that of a crashed primary. Only
// standby.signal tells them apart.
History unclean(const Facts& f) {
    return f.seen.pg.standby_configured ? History::shared : History::diverged;
}

History compare(const Facts& f) {
    const UpstreamAnswer& leader = *f.seen.upstream;
    if (f.system_id && leader.system_id.value() != 0 && leader.system_id != *f.system_id)
        return History::foreign;
    End mine = end_of_history(f);
    if (!mine.timeline.known()) return History::unknown;
    // A primary that has crashed with nothing that the leader lacks recovers as its standby.
    if (f.down && leader.continues_own_wal) return History::shared;
    // Two primaries on one timeline should not exist. If it looks like that, pg_rewind finds out.
    if (mine.timeline == leader.timeline && mine.record)
        return mine.certain ? (leader.position > mine.lsn ? History::shared : History::diverged) : unclean(f);
    if (mine.timeline == leader.timeline) return History::shared;
    if (mine.timeline > leader.timeline || !mine.certain) return History::diverged;
    auto left = std::ranges::find(leader.switchpoints, mine.timeline, &std::pair<Timeline, Lsn>::first);
    if (left == leader.switchpoints.end()) return History::diverged;
    bool beyond = mine.record ? mine.lsn >= left->second : mine.lsn > left->second;
    return beyond ? History::diverged : History::shared;
}

// A standby makes for the newest timeline of which it has a history file, and goes on only to descendants of
// that one. It may have the file of a timeline without any of its WAL: that leader died at once. No query
// tells which timeline a standby makes for, so this looks at whether there can be such a one.
bool may_wait_in_vain(const Facts& f) {
    const PostgresState& pg = f.seen.pg;
    const UpstreamAnswer& leader = *f.seen.upstream;
    if (!f.standby || pg.streaming() || pg.reads_own_wal || pg.replayed < pg.received) return false;
    if (pg.timeline >= leader.timeline || pg.newest_timeline < leader.timeline) return false;
    const auto steps = std::ranges::count_if(leader.switchpoints,
                                             [&](const auto& left) { return left.first >= pg.timeline; });
    return steps < leader.timeline.value - pg.timeline.value;
}

void choose_upstream(Facts& f) {
    if (!f.another_leads) return;
    const Member* me = f.view.member(f.self());
    f.rejoin.upstream = f.leader;
    if (me && me->tags.nostream) {
        f.rejoin.upstream = MemberName();
    } else if (me && !me->tags.replicatefrom.empty()) {
        const Member* wanted = f.view.member(me->tags.replicatefrom);
        if (wanted && wanted->running() && wanted->name != f.self()) f.rejoin.upstream = wanted->name;
    }
}

// A clone inherits the damage of its source. So any sound standby is better than a damaged leader.
const Member* standby_to_clone(const Facts& f, bool leader_is_damaged) {
    const Member* substitute = nullptr;
    for (const auto& [name, member] : f.view.members) {
        if (!member.running() || name == f.self() || name == f.leader || is_damaged(member.tags)) continue;
        if (member.tags.clonefrom) return &member;
        if (leader_is_damaged && !substitute && member.streams() && !is_delayed(member.tags))
            substitute = &member;
    }
    return substitute;
}

void choose_source(Facts& f) {
    const Member* leader = f.view.leader_member();
    if (!f.another_leads || !leader) return;
    f.rejoin.source_ready = leads_as_primary(f, *leader);
    f.rejoin.clone_source = f.leader;
    // Every second attempt copies from the leader, in case the other source is broken, or every fourth if the
    // leader is damaged. A member that counts as synchronous always does: it must have all acknowledged
    // commits, and another standby may lack some.
    const bool damaged = is_damaged(leader->tags);
    const bool leaders_turn = (f.memory.failed_clones + 1) % (damaged ? 4 : 2) == 0;
    if (leaders_turn || f.view.sync.contains(f.self()) || f.seen.asked.clone_from_leader) return;
    if (const Member* standby = standby_to_clone(f, damaged)) {
        f.rejoin.clone_source = standby->name;
        f.rejoin.source_ready = true;
    }
}

}  // namespace

void derive_rejoin(Facts& f) {
    judge_answer(f);
    choose_upstream(f);
    choose_source(f);
    RejoinFacts& rejoin = f.rejoin;
    // The leader of a standby cluster follows a host that is no member.
    bool remote = f.standby_cluster && !f.another_leads;
    rejoin.follows = remote ? !f.seen.following : f.seen.following == rejoin.upstream;
    if (rejoin.upstream_known) rejoin.history = compare(f);
    rejoin.has_own_commits = rejoin.upstream_known && f.data_valid && !f.standby_cluster &&
                             f.view.claim.unverified.contains(f.seen.upstream->own_commits_on);
    // PostgreSQL compares the histories itself before it streams. But a standby that has diverged still
    // streams the last common WAL file for a moment, again and again.
    bool streams_from_leader = f.standby && f.seen.pg.streaming() && rejoin.follows &&
                               (rejoin.remote || rejoin.upstream == f.leader);
    if (rejoin.history == History::diverged && streams_from_leader && !rejoin.has_own_commits)
        rejoin.history = History::shared;
    // The position of a standby shows these commits only when it has replayed them.
    if (rejoin.has_own_commits && rejoin.history == History::shared &&
        (f.down ? !f.former_primary : f.seen.pg.reads_own_wal))
        rejoin.history = History::unknown;
    rejoin.may_wait_in_vain = rejoin.history == History::shared && may_wait_in_vain(f);
    Memory& m = f.memory;
    // Before the leader's first checkpoint, pg_rewind finds an old timeline in its control file. It reports
    // success then, and leaves data that cannot start.
    if (m.rewind == Memory::Rewind::done && f.down && !f.former_primary &&
        rejoin.history == History::diverged)
        m.rewind = Memory::Rewind::failed;
    // A leader that was restarted on a new timeline has another history than the one that was compared.
    const bool outdated = f.another_leads && f.seen.upstream && !rejoin.upstream_known;
    if (m.rewind == Memory::Rewind::needed && outdated && !f.busy) m.rewind = Memory::Rewind::check;
    // So has one that was rewound or restored, which can keep this standby from starting at all.
    const bool settled = m.rewind == Memory::Rewind::not_needed || m.rewind == Memory::Rewind::done;
    // While the store is silent nobody asks the leader, and only a settled standby is started.
    if (settled && outdated && f.down && !f.busy && m.failed_starts > 0 && f.seen.store_ok)
        m.rewind = Memory::Rewind::check;
    if (m.rewind == Memory::Rewind::check || m.rewind == Memory::Rewind::unknown) {
        if (rejoin.history == History::shared) m.rewind = Memory::Rewind::not_needed;
        if (rejoin.history == History::diverged) m.rewind = Memory::Rewind::needed;
    }
    if (m.rewind == Memory::Rewind::needed && rejoin.has_own_commits && !f.busy &&
        !f.off("keep-commits-that-the-leader-lacks"))
        m.rewind = Memory::Rewind::refused;
}

}  // namespace pgherd::ha
