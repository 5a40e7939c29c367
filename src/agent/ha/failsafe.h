// Failsafe mode: who may keep a leader going that cannot reach the store, and what that means for a
// candidate.
//
// Without the store a leader goes on as long as members confirm it. A member that confirms a leader is bound:
// for ttl it does not lead itself, and it tells candidates that it is bound. How many must confirm the leader
// depends on who could take over:
//
// - With asynchronous replication, or if a member of Patroni is there, anybody in the failsafe list could. So
//   all of them must confirm. A member outside the list does not take the lock while a member of it may lead.
// - With synchronous replication the n standbys in the record `sync` are the voters. A candidate may miss q
//   of them (the record's `quorum`; 0 with a list of names). The leader needs n - q confirmations.
//
// Why n - q are enough. The leader L counts the confirmations of the voters F, at least n - q. A candidate
// needs the word of the voters V, at least q + 1, that they are free (its own included, if it is a voter).
// Together that is more than n, so some voter v is in F and in V.
//
// - If v confirmed L first, it said that it was free only after its confirmation had ended. L counts the
//   confirmation from before it asked, so L had stopped counting it even earlier.
// - If v told the candidate first that it was free, it adds "voted" to its confirmations for longer than the
//   candidate relies on its word (kVoteHolds), and L does not count those.
//
// So L has no right to lead at the moment when the candidate takes the record over. It has no lease either,
// as the lock is the candidate's. A leader that has lost its right does not get it back without the lock.
//
// An agent that was just started has forgotten whom it has confirmed. It calls itself unsure for ttl, which
// counts as bound, and says "voted" for kVoteIsKept. It is sure as soon as the primary that holds the lock
// has told it that it neither counts nor awaits any confirmation: earlier leaders have lost their right.
//
// Both sides must mean the same record. L has written it, and counts by every form that a late write of its
// own could still give it. It writes the record only while its lease holds, and then forgets all
// confirmations.
#pragma once

#include <algorithm>
#include <optional>

#include "agent/ha/observation.h"
#include "lib/base/time.h"

namespace pgherd::ha {

// How long a candidate relies on the answer of a voter.
inline constexpr Duration kVoteHolds = std::chrono::seconds(5);
// How long the voter keeps to it: a little longer, as clocks do not run at quite the same speed.
inline constexpr Duration kVoteIsKept = std::chrono::seconds(6);

// How many voters of this record must confirm its leader. Nothing: it has no voters.
std::optional<int> confirmations_needed(const SyncRecord& record);
// Until when enough members have confirmed this leader. The epoch: too few have.
Instant confirmed_until(const Observation& seen);
// The same, as far as the guard has agreed to it. Only this gives the right to lead.
inline Instant failsafe_until(const Observation& seen) {
    return std::min(confirmed_until(seen), seen.failsafe_guarded_until);
}

}  // namespace pgherd::ha
