// What the rules talk about: named facts, derived once from an observation and the memory.
//
// The condition of a rule reads like a sentence of these names, and all arithmetic is in one place. The
// memory in here is already up to date with the observation (facts_memory.cc).
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/ha/failsafe.h"
#include "agent/ha/observation.h"
#include "agent/syncrep/syncrep.h"

namespace pgherd::ha {

inline constexpr Duration kAskAgain = std::chrono::seconds(1);  // the other members, once more
inline constexpr Duration kAskUpstreamAgain = std::chrono::milliseconds(200);
inline constexpr Duration kFlush = std::chrono::milliseconds(50);    // of a standby that joins the set
inline constexpr Duration kCompareAgain = std::chrono::seconds(10);  // when a standby does not stream
inline constexpr Duration kUnanswered = std::chrono::seconds(10);    // or ttl, if that is longer
inline constexpr Duration kUnfitStop = std::chrono::seconds(2);      // for the end of a killed primary
inline constexpr Duration kCatchUp = std::chrono::seconds(10);  // for a candidate to report the primary's WAL
inline constexpr Duration kSlowAnswer = std::chrono::seconds(4);  // for a candidate that has not answered
inline constexpr Duration kHandover = std::chrono::seconds(10);   // or ttl, if that is shorter

inline constexpr Duration kBetterPlaced = std::chrono::seconds(3);  // what a better candidate gets to lead
// Bytes that a standby has received and not replayed. A promotion replays this much in a second or so.
inline constexpr std::uint64_t kReplayBacklog = 64 << 20;

// A switchover gives its candidate some time to have less than this left.
inline constexpr std::uint64_t kShortBacklog = 4 << 20;

// What a disk needs to have left, in bytes. Below the first a member counts as full: PostgreSQL writes WAL in
// pieces of 16 MB, and needs one or two of them to stop in order. It counts so until it has the second, and a
// full primary hands over only to a member that has the third, so that neither begins anew at once.
inline constexpr std::uint64_t kLeastRoom = 32 << 20;
inline constexpr std::uint64_t kRoomAgain = 2 * kLeastRoom;
inline constexpr std::uint64_t kRoomToTakeOver = 4 * kLeastRoom;
// What others say of their disks counts this long after this member's has filled up.
inline constexpr Duration kOthersFillUp = std::chrono::seconds(2);

// What the answers of the other members mean for taking the lock or giving it away.
struct RaceFacts {
    std::vector<MemberName> others;  // whom to ask
    bool in_progress = false;        // a round is under way
    bool recent = false;        // the last round is complete, not old, and began after the lock became free
    bool answered = false;      // `recent`, or there is nobody to ask
    bool asked_lately = false;  // `recent`, or we have the lock and the last round is not old
    bool ask_again = false;     // the last round is complete, and it is time for another one
    std::optional<MemberName> primary;    // a member that still runs as a primary
    bool primary_is_newer = false;        // … on a higher timeline than ours
    std::optional<MemberName> ahead;      // has more WAL than this member, and may lead
    std::optional<MemberName> preferred;  // has as much WAL and a higher priority
    std::optional<MemberName> undecided;  // it still reads its own WAL, and may have more
    std::optional<MemberName> missing;    // a former voter that may have more WAL
    std::optional<MemberName> source;     // has more WAL and may not lead, so this member fetches from it
    std::optional<MemberName> reachable;  // could lead without a loss, while this member is unreachable
    bool votes_suffice = true;            // with quorum commit: no acknowledged commit is missing here
    bool synchronous_set_allows = true;   // this member has what `sync` promises, or there is none
    bool lags = false;                    // by more than maximum_lag_on_failover
    bool timeline_too_low = false;
    bool failsafe_forbids = false;        // a leader may go on without the store, and we would not know
    bool voters_may_keep_leader = false;  // the same, for the leader of `sync` and its voters
    bool stands_back = false;             // this member has handed over, and the candidate still has time
};

// `failover`: what an operator has asked for.
struct RequestFacts {
    const FailoverRequest* wanted = nullptr;  // null: nothing
    bool due = false;
    bool too_late = false;
    bool clear = false;  // this leader can never do it
    std::string clear_why;
    bool answered = false;               // the candidates were asked after the request was seen
    bool possible = false;               // one of them could take over
    MemberName likely_successor;         // the best of those
    std::vector<std::string> obstacles;  // why not, for each candidate
    bool may_become_possible = false;    // a candidate lacks WAL or does not answer, but the request is new
    std::optional<MemberName> candidate_lives;  // nobody leads: the wanted member is there, wait for it
    bool wants_me = false;                      // nobody leads: this member is wanted
    bool yields_to_more_wal = false;            // … but by a switchover, which must not lose commits
    bool ignores_lag = false;                   // nobody leads: maximum_lag_on_failover does not count
};

// A leader is replaced before its lease has ended (docs/internals/ha.md, "Before the lease ends").
struct TakeoverFacts {
    bool misses_leader = false;  // this member could replace the leader, and does not hear it
    bool ask_due = false;        // … the others, and the leader's PostgreSQL
    Instant look_again;          // when that, or the leader's silence in the store, is to be judged again
    bool leader_is_gone = false;
    // Here the lock is this member's already.
    bool must_recruit = false;        // it was taken from a leader that may still have its lease
    bool has_left = false;            // this standby gets no WAL from that leader any more …
    bool recruited = false;           // … and so many voters that it can acknowledge nothing
    std::optional<MemberName> ahead;  // one of these voters has more WAL
};

// Whether the next primary serves sooner than this one would (facts_succession.cc).
struct SuccessionFacts {
    bool ask_due =
        false;  // this primary has crashed, and a failover would lose no commit: ask the standbys …
    std::optional<Instant> start_waits_until;  // … and wait for their answers
    std::optional<MemberName> sooner;          // a standby that is ready, and far ahead of the recovery
    bool hands_over = false;                   // this primary has written its shutdown checkpoint …
    bool successor_has_all = false;            // … and a candidate has replayed it
    // The first checkpoint of this new primary is large and nobody needs it yet, so PostgreSQL may spread it.
    bool checkpoint_can_wait = false;
};

// A disk may have lost WAL that its member has acknowledged (facts_wal.cc).
struct WalFacts {
    // PostgreSQL is stopped.
    bool incomplete = false;        // its WAL ends before the point at which its data is consistent, …
    bool rewritten = false;         // … or has replaced acknowledged WAL (see WalOnDisk)
    bool ends_before_fork = false;  // this crashed primary lacks WAL that the leader has received from it
    // Enough voters with verified WAL have no more than this standby, or no proof is needed.
    bool vouched = true;
    Timeline unverified_from;  // otherwise: the timeline that its promotion would leave
    bool suspect = false;      // this candidate lacks that proof, and must compare itself with all members
    // The comparison, for such a candidate and for a stopped primary.
    std::vector<MemberName> everybody;  // but this member
    bool compared = false;              // they were asked …
    bool all_told = false;              // … and each has told its position
    std::optional<MemberName> ahead;    // has the most WAL, and more than this member
    bool awaits = false;                // a member that may yet tell its position
    WalPosition position;               // of this member
    WalPosition acknowledged;           // according to the store; timeline 0: it does not say
    bool behind_store = false;          // that is beyond `position`
    // The primary was started outside the agent.
    std::optional<WalPosition> to_check;  // the end of a record that it must have
    bool replaced = false;                // it has other WAL there, or none
};

// The standby here hangs, or its replay does, and only a restart can end that.
struct StuckFacts {
    bool hinders_promotion = false;
    bool ask_leader = false;  // nothing streams, and it is not known whether anything could
    std::optional<Instant> restart_at;
};

// The store has lost records, or this member has never seen a leader in it.
struct DoubtFacts {
    std::vector<MemberName> missing;            // witnesses that have not spoken
    std::optional<MemberName> primary;          // another member runs as one
    std::optional<MemberName> better_informed;  // recalls a newer configuration
    bool replaced = false;                      // the primary here has had a successor
    bool settled = false;                       // nobody can know of newer records than the recalled ones
    bool leader_recalls = false;                // the last one has told its latest record `sync`
    bool leases_ended = false;                  // all from before the loss
    bool nobody_has_data = false;
    // The free lock says nothing about the upstream of this standby: it may use another store, or be paused.
    bool upstream_unguarded = false;
    bool upstream_asked = false;
    bool upstream_leads = false;  // or may do so
};

// How this data directory and the leader's history go together. `diverged`: it has WAL that the leader lacks.
enum class History { unknown, shared, diverged, foreign };

struct RejoinFacts {
    bool remote = false;          // this member leads a standby cluster, whose remote primary can be asked
    bool upstream_known = false;  // the present leader, or that one, has told its history
    bool ask_due = false;
    bool leader_promotes = false;  // it has led for a moment, and is a standby yet: there is nothing to ask
    History history = History::unknown;
    bool has_own_commits = false;      // the leader lacks commits that are here, and they may be acknowledged
    bool leader_has_moved = false;     // to another timeline than the one of this running member
    bool leader_checkpointed = false;  // the leader has finished a checkpoint since its promotion
    bool leader_cannot_start = false;  // the last start of the leader's PostgreSQL has failed
    bool may_wait_in_vain = false;     // for a timeline that the leader's history passes over
    MemberName upstream;  // whom to stream from; empty: nobody, or the remote host of a standby cluster
    bool follows = false;
    bool source_ready = false;  // there is a running member to clone from
    MemberName clone_source;
};

// A major upgrade of PostgreSQL (facts_upgrade.cc).
inline constexpr Duration kStandbysCopy = std::chrono::minutes(2);  // to replay the rest, stop and fetch
struct UpgradeFacts {
    const UpgradeRecord* record = nullptr;  // null: none is under way
    bool holds = false;                     // it is past its rehearsal, and the ordinary rules rest
    bool leads = false;                     // this member is the leader of the record …
    bool follows = false;                   // … or one of its standbys
    bool leaderless = false;                // that leader does not have the lock
    bool interrupted = false;               // this leader's agent was restarted after the rehearsal
    std::string obstacle;                   // why it is to be given up
    bool rehearsal_due = false;
    bool rehearsed = false;
    std::string remarks;                // for the record, when the rehearsal or the whole upgrade ends
    bool standbys_are_through = false;  // with their part of this phase
    bool has_replayed_all = false;      // this standby has the primary's last checkpoint …
    bool stopped_at_the_end = false;    // … and has stopped there
    bool ready = false;                 // this member has the upgraded data of this attempt
    bool statistics_first = false;      // clients are not let in yet, for the sake of the planner statistics
    bool recorded = false;              // the other records of the store are those of the upgraded cluster
    // These also hold after the end. Of a data directory that cannot be read, none does.
    bool prepared = false;          // the data directory is the former one, and the upgraded lies beside it
    bool switched = false;          // the other way round …
    bool unused = false;            // … and it is certain that no server has run on it
    bool lacks_statistics = false;  // this new primary has yet to get those of the former one
    bool outdated = false;          // the store has lost a cluster that is younger than the data
    bool missed = false;            // the data is from before an upgrade of this cluster
};

// One of two sites (facts_site.cc).
struct SiteFacts {
    const SiteState* state = nullptr;   // null: there is no other site
    const SiteReport* other = nullptr;  // recent, and of the same term
    bool replica = false;
    bool contested = false;    // both sites were promoted, and an administrator has to choose
    bool superseded = false;   // that, or the other site is the primary site, whatever this one's store says
    bool unconfirmed = false;  // this site has been down, and the other may have taken over meanwhile
    bool unanswered = false;   // … and cannot be asked
    bool ask_due = false;
    bool closed = false;         // no member may begin to take writes
    bool source_serves = false;  // the other site takes writes, and a rewind or a copy can read from it
    // After a switchover, on the new primary site.
    bool lacks_last_record = false;     // of the site that has handed over
    bool fetch_stalls = false;          // this member holds the lock, and no WAL has arrived for a while …
    bool fetch_has_failed = false;      // … or for long
    bool peer_has_last_record = false;  // and may lead; known only while the fetch stalls
    // A switchover, on the leader of the primary site.
    bool switchover_due = false;
    bool leaves = false;          // the state says so, and this member has led ever since
    bool other_is_close = false;  // it has replayed nearly everything since the checkpoint
    bool has_stopped = false;     // the primary has written its shutdown checkpoint, …
    bool fenced = false;          // … no member can be promoted without seeing that this one leaves, …
    bool other_has_all = false;   // … and the other site has that checkpoint, and the accounts
    Instant gives_up_at;
};

// The leader of a standby cluster cannot catch up with its source (facts_site.cc).
struct CopyFacts {
    std::string_view reason;    // empty: it can
    bool without_data = false;  // here
    bool others_have_data = false;
    bool is_sources_data = false;  // the data has the source's identifier, which the store does not have yet
    bool is_former_data = false;   // it has one that the store had before
};

struct Facts {
    const Observation& seen;
    const ClusterView& view;  // an empty one when the store was never read
    Memory memory;
    std::string_view without;  // the safety rules that are switched off, with commas between
    Instant now;

    // --- the store and the lock
    bool store_read = false;
    bool unlocked = false;
    bool lock_recorded = false;   // the leader record names this member
    bool lock_held = false;       // … and its deadline has not passed
    bool failsafe_holds = false;  // the store is silent, but enough members have confirmed this leader
    bool entitled = false;        // this member may run a primary: `lock_held` or `failsafe_holds`
    Instant entitled_until;
    bool another_leads = false;
    MemberName leader;                   // empty: nobody
    bool failsafe_leader_lives = false;  // this member has confirmed another leader, and is bound
    bool failsafe_unsure = false;        // it may have done so before its agent was started
    Instant stop_at;                     // when an orderly stop must begin

    // --- settings
    bool paused = false;
    bool standby_cluster = false;
    bool synchronous = false;  // `sync` names a leader

    // --- PostgreSQL
    bool busy = false;  // an operation is under way
    bool stopping = false;
    bool starting = false;
    bool down = false;
    bool primary = false;
    bool standby = false;
    bool may_write = false;  // it is a primary, or may become one: this needs the right to lead
    bool in_office = false;  // it runs as a leader's does: as the primary, or a standby in a standby cluster
    bool data_valid = false;
    bool clean = false;           // stopped in an orderly way
    bool former_primary = false;  // a primary was the last to write its data
    WalPosition position;         // of the running instance
    std::optional<SystemId> system_id;
    bool wrong_system = false;              // its data belongs to another cluster
    bool registered = false;                // its data belongs to this cluster
    bool backed_off = false;                // something has failed a moment ago
    std::optional<Instant> start_deadline;  // a crashed primary must be up again by then
    bool start_expired = false;
    bool restarts_in_failsafe = false;  // the primary has crashed while the members confirm it for the store
    bool start_failed = false;          // the last start did not succeed
    bool makes_a_primary = false;       // the operation under way does
    bool unanswered = false;  // the primary here has answered nothing, or written no WAL, for too long

    bool ends = false;  // the agent is told to end, and the members that stay can do without this one
    // Before this primary stops in order, it gives poolers and gateways a moment to hold their clients.
    bool wait_for_poolers = false;
    bool standby_waits = false;         // the same for a standby and its gateways
    bool gateways_are_awaited = false;  // one of them is not ready, and still has time
    Instant patience_ends;
    // Before that, gateways get time to prepare while clients are served.
    bool gateways_prepare = false;
    Instant preparation_ends;
    bool checkpoint_first = false;  // before the poolers are asked, and PostgreSQL is stopped

    // --- by the latest answers of the others, for an unplanned end of this primary
    bool failover_known = false;  // the answers are recent
    bool failover_possible = false;
    bool room_elsewhere = false;  // … by a member that has much more room on its disk than a full one
    // A standby could take over that lacks what was written on this primary's timeline.
    bool failover_possible_with_loss = false;

    bool won_on_old_news = false;   // another member may have led just before this one won the lock
    bool timeline_claimed = false;  // by this member, under this lock, for a promotion that has not begun
    Timeline unused_timeline;       // higher than all that are known to be used or claimed
    // Where the history of restored data begins that this member leads with, or would lead with …
    Timeline restored;
    bool before_restore = false;                    // … and its data is from before the cluster was restored
    std::optional<syncrep::Step> before_promotion;  // for a standby that holds the lock
    std::optional<syncrep::Step> synchronous_step;  // for a leader that runs as a primary
    std::vector<MemberName> impersonated;  // standbys under whose name somebody else is connected here

    bool forced = false;  // an administrator has asked for a failover to this member, whatever it costs

    DoubtFacts doubt;
    RaceFacts race;
    StuckFacts stuck;
    SuccessionFacts succession;
    TakeoverFacts takeover;
    RequestFacts request;
    RejoinFacts rejoin;
    UpgradeFacts upgrade;
    WalFacts wal;
    SiteFacts site;
    CopyFacts copy;

    bool off(std::string_view rule) const {
        for (std::string_view left = without; !left.empty();) {
            const auto comma = std::min(left.find(','), left.size());
            if (left.substr(0, comma) == rule) return true;
            left.remove_prefix(std::min(comma + 1, left.size()));
        }
        return false;
    }
    const MemberName& self() const { return seen.self.name; }
};

Facts derive(const Observation& seen, const Memory& memory, std::string_view without);

// The parts of derive(), in this order.
void derive_silence(Facts& facts);
void note_upgrade(Facts& facts);
void derive_memory(Facts& facts);
void derive_site(Facts& facts);
void derive_clients(Facts& facts);
void derive_upgrade(Facts& facts);
void derive_race(Facts& facts);
void derive_takeover(Facts& facts);
void derive_request(Facts& facts);
void derive_fetch(Facts& facts);
void derive_doubt(Facts& facts);
void derive_rejoin(Facts& facts);
void derive_copy(Facts& facts);
void derive_wal(Facts& facts);
void derive_stuck(Facts& facts);
void derive_ending(Facts& facts);
void derive_synchronous(Facts& facts);
void derive_old_news(Facts& facts);
void derive_timeline(Facts& facts);
void derive_restore(Facts& facts);
void derive_succession(Facts& facts);

// In a pause a scheduled switchover is not carried out.
bool is_due(const FailoverRequest& wanted, const DynamicConfig& config, WallTime now);
// More bytes on an older timeline are not more history. If one of the timelines is not known, only the
// positions count.
bool is_ahead(const WalPosition& peer, const WalPosition& mine);
// A stopped server tells the timeline of its latest checkpoint. If it was promoted after that, only the claim
// of its timeline number shows it.
Timeline own_timeline(const Facts& facts);
// Whether an administrator has asked for a failover to this member, whoever has the lock.
bool is_forced_here(const Facts& facts);
// The highest timeline that the other site may have used. 0: none is known.
Timeline other_sites_timeline(const Observation& seen);
// Whether a standby would need long to replay what it has received.
bool has_backlog(Lsn replayed, Lsn received);
// Whether the last round of questions still counts, and did not begin before `since`. It may be incomplete.
bool round_is_fresh(const Facts& facts, Instant since = {});
// A member's answer in the last round of questions. Without one, it counts as unreachable.
PeerAnswer answer_of(const Facts& facts, const MemberName& name);
bool has_damage(const Facts& facts, const MemberName& name);
// Whether a member has answered and is allowed to be the leader, whatever WAL it has.
bool is_eligible(const PeerAnswer& answer);
// Whether a member could take over from this one without losing what is only on the latest timeline.
bool can_take_over(const Facts& facts, const MemberName& name, const PeerAnswer& answer);
// The reason why can_take_over() is false, for a message. It is empty if the member can take over.
std::string_view why_cannot_take_over(const Facts& facts, const MemberName& name, const PeerAnswer& answer);
// Whether enough synchronous standbys have reported their positions to elect this leader's successor.
bool voters_can_elect(const Facts& facts);

}  // namespace pgherd::ha
