// Everything that a decision may depend on, as values.
//
// The agent fills it in from what it has heard so far. Nothing is fetched for a decision. A value that is not
// known is absent; a rule then asks for it with an action (AskPeers, AskUpstream, …), and the next decision
// has the answer.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"
#include "cluster/model/postgres_state.h"
#include "cluster/model/reach.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"

namespace pgherd::ha {

// The operations of PostgreSQL that take time. Only one of them runs at a time.
enum class Operation {
    bootstrap,
    clone,
    start,
    stop,
    promote,
    follow,
    rewind,
    quarantine,
    restart,
    reload,
    archive,
    upgrade,
    checkpoint
};
std::string_view to_string(Operation operation);

struct RunningOperation {
    Operation operation;
    Instant since;
    std::string_view rule;    // the rule that began it
    bool as_primary = false;  // for a start: PostgreSQL will be a primary
};

struct FinishedOperation {
    Operation operation;
    std::string_view rule;
    bool ok = true;
    std::string error;
    Instant at;
    bool may_retry = false;  // it failed, has changed nothing here, and may succeed later
};

// What a member answered when it was last asked.
struct PeerAnswer {
    bool reachable = false;
    bool in_recovery = true;
    WalPosition position;
    Lsn replayed = {};  // see PeerStatus
    bool replay_held = false;
    bool lacks_slots = false;
    bool wal_unverified = false;
    bool nofailover = false;
    int priority = 1;
    bool watchdog_failed = false;
    std::optional<std::uint64_t> room;  // bytes; absent: it does not say
    // The member has confirmed a leader that may go on without the store.
    bool failsafe_bound = false;
    // The member's agent was started a moment ago and does not know whether it has confirmed one.
    bool failsafe_unsure = false;
    Revision misses;  // see PeerStatus
    Revision left;
    std::optional<std::int64_t> era;  // see Member
    bool recalls = false;             // what the store has had
    bool newer_config = false;        // it recalls a configuration that this member has not seen
};

// The store has lost records. The copy of the store shows what is recalled in place of them.
struct Doubt {
    Instant since;
    MemberName last_leader;             // as far as this member and those that it has heard recall
    std::vector<MemberName> witnesses;  // all who may have led after that one
    bool first_hand = false;            // this member recalls the records itself
    bool store_is_empty = false;
    bool swept = false;   // the store says that it is in doubt, and its old records are deleted
    Instant right_until;  // how long the primary here may run because of the lock that was lost
};

// The server that this standby was last pointed to, also by another program.
struct FormerUpstream {
    std::string address;
    MemberName member;  // empty: no member has this address
};
// Stands for that server where an action takes a member.
inline MemberName former_upstream() {
    return MemberName("(its former upstream)");
}

// The same for the leader of the other site.
inline MemberName other_site() {
    return MemberName("(the other site)");
}

// What a member hears from the agent of the leader, which gives signs of life all the time.
enum class Pulse {
    heard,   // or nobody listens
    missed,  // for a moment
    silent,  // for so long that the leader is probably gone; or its machine says that the agent is
};

// A member has confirmed this leader, which cannot reach the store.
struct Confirmation {
    Instant until;  // counted from the sending of the question
    // False: the member has told a candidate that it is free, so its word does not count as a voter's.
    bool counts = true;
};

// Questions to the other members, asked together. The round is complete when each has answered or its
// deadline has passed.
struct PeerRound {
    Instant asked;  // 0: never
    bool complete = false;
    std::map<MemberName, PeerAnswer> answers;
};

// The timeline history of a server that this member might follow.
struct UpstreamAnswer {
    MemberName member;
    Revision
        leader_revision;  // of the leader record when it was asked; another leadership needs a new answer
    Instant at;
    bool ok = false;
    bool silent = false;  // nobody has answered at all
    std::string error;
    SystemId system_id;
    Timeline timeline;
    Lsn position;
    bool in_recovery = false;
    // Where each earlier timeline ended, oldest first.
    std::vector<std::pair<Timeline, Lsn>> switchpoints;
    bool continues_own_wal = false;  // see UpstreamHistory
    Timeline own_commits_on = {};    // the same
};

// What the stopped instance has on its disk (see Postgres::read_wal).
struct StoredWal {
    WalPosition end;
    Instant read_at;
    bool rewritten = false;
};

// Whether a running primary that somebody else has started has the WAL up to a position of its cluster.
// It is read once for each postmaster.
enum class AdoptedWal { unread, intact, replaced };

// The configuration of this member.
struct Self {
    MemberName name;
    std::string qualifier;                  // see syncrep::Naming::cluster
    bool may_lead = true;                   // no tag forbids it
    bool may_bootstrap = true;              // there is a bootstrap section
    int priority = 1;                       // failover_priority
    bool bootstrap_without_leader = false;  // a replica method with no_leader is configured
    // False: the data directory is kept, and an operator decides.
    bool remove_data_on_rewind_failure = true;
    bool remove_data_on_divergence = true;
    bool can_rewind = true;  // pg_rewind is allowed, and the data directory is fit for it
};

// What this member was told to do and has not begun yet: by users over the REST API, by signals, by changed
// settings.
struct Asked {
    std::optional<Instant> to_end;   // when the agent was told to end for good
    bool to_restart = false;         // PostgreSQL
    bool to_reinitialize = false;    // the data is to be replaced by a copy of the leader's …
    bool by_force = false;           // … even if this member still counts as synchronous
    Instant reinitialize_until;      // … but not later than this
    bool clone_from_leader = false;  // the next copy is to come from the leader itself
    bool to_reload = false;          // settings have changed that PostgreSQL has not read yet
};

// This agent's rehearsal of the upgrade that has begun at that time.
struct Rehearsal {
    WallTime began;
    bool over = false;
    std::string refusal;       // empty: none so far
    std::string remarks = {};  // what the user should know, although the upgrade is possible
};

// What this member has heard of the other site.
struct OtherSite {
    std::optional<SiteReport> report;  // the latest of its leader, and only while that is recent
    Instant heard;                     // of that report
    std::int64_t term = 0;             // the highest that any of its members has named
    bool conflicts = false;            // that term, with this site's; the store may not say so yet
    bool asking = false;
    // When this member began its latest round of questions, …
    std::optional<Instant> asked;
    std::optional<Instant> answered;    // … the latest one that a member has answered, …
    std::optional<Instant> unanswered;  // … and the latest one that has ended without an answer
    bool switchover_due = false;        // it is wanted, and neither site knows of an obstacle
    bool switchover_wanted = false;
    bool lacks_accounts = false;  // it has not stored the latest ones of this site
    bool has_binaries = true;     // this member can run the primary site's major version
};

struct Observation {
    Self self;
    Instant now;
    WallTime wall;

    // --- the store
    std::shared_ptr<const ClusterView> cluster;  // null: not read since the agent started
    bool store_ok = false;                       // the last contact succeeded
    Instant store_silent_since;                  // meaningless while store_ok
    std::optional<Doubt> doubt;
    bool peer_knows_more = false;  // than the copy of the store shows, which is therefore read again
    bool knows_store = true;       // this member has seen a leader of its cluster, also before a restart
    // The store has lost the record `sync`, of which an older pgherd has kept nothing but these names.
    std::vector<MemberName> former_voters;
    Revision status_written;  // of the record `status`
    DynamicConfig config;     // the last one that was understood, or the defaults
    // This member has won the race to make a new cluster: `initialize` is empty and hangs on its lease.
    bool initialize_mine = false;

    // --- the lock
    Instant lock_valid_until;  // in the past: this member has no right to lead
    bool lock_lost = false;    // the store says that another member, or nobody, has the lock
    // The revision of the store that this member knew when it asked for the lock; 0: unknown.
    Revision lock_decided_at;
    // When the lock was taken from another leader, and the synchronous set is not this member's yet: until
    // then that one may still have its lease.
    std::optional<Instant> former_leader_until;

    // --- the leader, if another member leads
    bool replaces_silent_leaders = false;  // `pgherd.failover` is `quorum`
    Pulse pulse = Pulse::heard;
    Instant leader_heard;     // its last heartbeat
    Revision settled_leader;  // PeerStatus::settled, as this agent has heard it

    // --- failsafe mode, for a leader that cannot reach the store (failsafe.h)
    std::map<MemberName, Confirmation> confirmations;
    // Who has published that it asks the voters before it leads. Members of Patroni do not.
    std::map<MemberName, bool> asks_voters;
    bool failsafe_vetoed = false;        // a member has said that there is another leader
    Instant failsafe_round_until;        // how long the confirmations of the last round count
    Instant failsafe_guarded_until;      // how long the guard has agreed to wait because of them
    bool failsafe_listed = false;        // the failsafe list in the store names this member …
    bool failsafe_list_certain = false;  // … and is the one that this member sees
    // --- failsafe mode, for everybody else
    std::optional<MemberName> failsafe_leader;  // a leader that this member has confirmed
    Instant failsafe_leader_until;              // how long that binds this member
    // Until then this agent does not know whom it may have confirmed before it was started.
    Instant failsafe_unsure_until;

    // --- PostgreSQL here
    PostgresState pg;
    std::optional<StoredWal> stored_wal;  // absent: not read since the last operation
    AdoptedWal adopted_wal = AdoptedWal::unread;
    bool wal_stands_still = false;  // sessions of the primary wait, and it writes no WAL to its disk
    std::optional<RunningOperation> running;
    std::optional<FinishedOperation> finished;  // the latest one
    // The member that primary_conninfo points to. An empty name: it follows nobody. Absent: the remote
    // primary of a standby cluster, or outside of one an address that no member has.
    std::optional<MemberName> following;
    std::optional<FormerUpstream> former_upstream;
    bool would_lose_slots = false;  // the leader has permanent logical slots without a usable copy here …
    bool lacks_slots = false;       // … and it is time to copy them
    bool watchdog_usable = true;    // false: the guard has refused a deadline not long ago
    // A write of `sync` may still arrive, although the record does not show it.
    bool sync_uncertain = false;
    // What such writes would make of the record.
    std::vector<SyncRecord> sync_attempts;
    // The record has not changed since this agent started. An earlier agent here may have a write under way.
    bool sync_as_found = false;
    std::optional<Lsn> sync_noted_lsn;  // the WAL position when synchronous_standby_names last took effect

    // --- poolers, which can hold their clients while this member hands over or restarts
    Duration pooler_patience{};              // how long they get for it; 0: nobody looks after any
    std::set<MemberName> poolers_that_hold;  // whose have said that they do
    Duration gateway_patience{};             // the same for gateways; 0: all are ready, or there is none
    // How long a stop waits for the gateways and the steward to prepare; 0: not at all.
    Duration preparation_patience{};

    // --- what is asked of this member
    Asked asked;
    std::string_view forbids_switchover;    // the running operation that does, such as "a restore"
    std::optional<Instant> lease_given_up;  // when the store was told that this agent ends

    std::optional<Rehearsal> rehearsal;

    // --- whether members are at the addresses that they publish
    Reaches reaches;             // of the others, while this member leads
    bool unreachable = false;    // this member
    bool displaced = false;      // another agent with this member's name and record answers at its address
    bool lock_disputed = false;  // another agent has the lock in this member's name, and may still be running

    // --- the others
    std::map<MemberName, Instant> last_in_store;  // also of members whose record has ended
    PeerRound peers;
    std::optional<UpstreamAnswer> upstream;
    OtherSite other_site;
};

// Of the major upgrade that was last seen under way.
struct UpgradeMemory {
    WallTime began;
    UpgradePhase phase = UpgradePhase::rehearse;
    Instant phase_since;
    std::string failure;  // of this member's part
    bool operator==(const UpgradeMemory&) const = default;
};

// Whether the WAL here is known to be complete (facts_wal.cc). A run of PostgreSQL is told from the next by
// PostgresState::sessions_since.
struct WalMemory {
    std::optional<WallTime> run;  // in this run the standby has streamed from a primary, …
    Lsn target;                   // … which was here then
    Instant unready_at;   // when this member was last seen not to be a standby that knows its position
    Instant starting_at;  // when another member was last waited for because it was starting
    // The member that was last found to have more WAL. That still counts when it stops answering.
    MemberName ahead;
    WalPosition ahead_at;
    WalPosition end_on_disk;      // before the latest start
    Revision claim_before_start;  // the disk may have lost a promotion that has used this claim
    bool vouched = false;         // see WalFacts
    // Of a primary that was started outside the agent. `replaced` outlasts its stop.
    enum class Adoption { none, unchecked, replaced, accepted };
    Adoption adoption = Adoption::none;
    bool may_accept_loss = false;  // PostgreSQL is down, or has run alone and in a pause since its start

    bool trusted() const { return adoption == Adoption::none || adoption == Adoption::accepted; }
    bool operator==(const WalMemory&) const = default;
};

struct Preparation {
    Instant since;
    Instant last_wait;
    MemberName successor = {};
    bool operator==(const Preparation&) const = default;
};

struct SiteMemory {
    std::optional<Instant> served;      // when this member last saw its own site take writes
    std::optional<Revision> leaving;    // of the configuration in which this member was first seen to leave
    std::optional<Instant> stopped;     // when the primary had written its last record
    std::optional<Instant> not_before;  // a switchover that was given up is tried again then
    Lsn stalled_at;                     // the lock holder has received nothing beyond this position …
    Instant stalled_since;              // … since then
    bool copies = false;                // this standby leader replaces its data by a new copy of the source
    bool operator==(const SiteMemory&) const = default;
};

// What the next decision must know of this one. Only decisions change it; it is lost when the agent ends.
struct Memory {
    // `refused`: it is needed, but would discard commits that may have been acknowledged.
    enum class Rewind { unknown, check, needed, refused, not_needed, done, failed };
    Rewind rewind = Rewind::unknown;  // does this data directory share the leader's history?
    Revision rewind_for;              // the revision of the leader record that `rewind` is about
    Revision restarted_for;           // the leader record for which a standby was restarted
    Revision pointed_for;             // the leader record for which a starting standby was reconfigured
    bool bootstrapping = false;       // this member makes a new cluster
    bool was_primary = false;         // PostgreSQL was a primary here when it was last seen
    std::optional<Instant> recovering_since;  // PostgreSQL went down by itself and is coming back
    std::optional<Instant> starting_since;
    std::optional<Instant> crashed_at;  // see Member::crashed_lately
    // PostgreSQL is the primary here, but answers nothing or writes no WAL.
    std::optional<Instant> mute_since;
    std::optional<Instant> stuck_since;  // the standby here hangs, or its replay does …
    Lsn stuck_at;                        // … at this position
    Lsn restarted_at;                    // where its replay stood when it was last restarted for that
    bool archived = false;               // what PostgreSQL has left when it stopped
    bool disk_full = false;              // hardly any room is left here for data or WAL …
    std::optional<Instant> disk_full_since;
    bool unfit = false;     // the primary here could not serve: another member shall lead
    int failed_starts = 0;  // in a row, like the others
    int failed_clones = 0;
    int failed_bootstraps = 0;
    int failed_rewinds = 0;              // for this leader
    std::optional<Instant> retry_after;  // nothing that has failed is tried again before that
    // Since when the lock has been free, or since when elections have been possible again if that is later.
    std::optional<Instant> unlocked_since;
    bool elections_suspended = false;  // by a pause, or by a store that is unreachable or has lost records
    bool outage_counted = false;       // an outage of the store has already restarted this election
    // When the operation in progress began, the lock was free, or the store was unreachable or had lost
    // records.
    bool operation_lacked_leader = false;
    std::optional<Instant> doubted_at;    // when the store was last in doubt
    Revision leadership;                  // the revision of the leader record when it was last seen …
    Instant leader_since;                 // … and since when it is that one
    std::optional<Instant> missed_since;  // this member could replace the leader, and does not hear it …
    bool asks_leader = false;  // … and too few others confirm that, so the leader shall answer in the store …
    std::optional<Instant> leader_asked;  // … where this question has stood since then
    // This member gets no WAL any more from those who led before this revision of the leader record.
    Revision left;
    Revision claim_used;  // the claim of a timeline with which the latest promotion here has begun
    std::optional<Instant> pre_promote_failed;
    std::optional<MemberName> handing_over_to;  // a switchover is under way; an empty name: to anybody
    std::optional<Instant> handover_released;   // when the lock was released for it
    bool handover_timed_out = false;
    bool checkpoint_due = false;               // after a promotion: others wait for it before they rewind
    std::optional<Instant> checkpoint_missed;  // since then a member may be waiting for it
    bool resumed = true;                       // the cluster was not paused the last time
    // The leader has not shown that it knows the end of a pause. Until then no guard stops its primary.
    bool leader_may_be_paused = false;
    // This member has had the right to lead, without a break, since PostgreSQL last became a primary here.
    bool led = false;
    bool lock_unchecked = false;    // the others have not been asked since the lock came to count
    bool seen_initialized = false;  // the store has shown an initialized cluster
    std::optional<Instant> failsafe_asked;
    std::optional<Instant> finished_seen;  // the finished operation that is counted above already
    Revision request_for;                  // the request (`failover`) that the next field is about
    std::optional<Instant> request_since;
    std::optional<Preparation> preparation;  // for the stop that is planned
    std::optional<Instant> checkpoint_made;  // likewise
    std::optional<Instant> poolers_asked;    // since when a stop waits for poolers and gateways …
    std::optional<Instant> poolers_done;     // … and when that was over
    bool led_until_the_end = false;          // had the lock when this agent gave up its lease
    bool returns_in_pause = false;           // PostgreSQL went down for an operator's request, and comes back
    UpgradeMemory upgrade;
    WalMemory wal;
    SiteMemory site;
    bool operator==(const Memory&) const = default;
};

}  // namespace pgherd::ha
