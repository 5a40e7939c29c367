// The member's lease and the leader lock that hangs on it.
//
// The records `members/<name>` and, while this member leads, `leader` hang on one lease, as in Patroni: the
// store deletes them when the lease ends. The lock counts for the lease's ttl (time to live) from the moment
// when its last confirmed renewal was sent, less a margin; and only as long as the guard has promised to kill
// a primary at the end of that time.
//
// When the ttl is changed, a new lease is needed, and the lock moves to it. The old lease is renewed until
// the new one is there, however long that takes.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agent/brain/store_mirror.h"
#include "cluster/ports/postgres.h"
#include "lib/base/histogram.h"
#include "lib/base/scope.h"
#include "lib/ports/clock.h"
#include "lib/ports/log.h"
#include "lib/ports/store.h"

namespace pgherd::agent {

// To kill a primary takes a moment. So the guard's deadline is this much earlier than the end of the lease.
Duration fence_margin(Duration ttl);

class Lease {
  public:
    Lease(MemberName self, Store& store, StoreMirror& mirror, Clock& clock, Postgres& postgres, Log& log,
          std::function<void()> changed);

    // Takes over new settings.
    void configure(Duration ttl, Duration loop_wait, bool paused);
    // With a watchdog device: the machine shall be reset this long before the lease ends. Negative: a quarter
    // of it, which is also the most.
    void keep_margin(Duration margin) { margin_ = margin; }
    Duration margin() const;
    // While the lock is disputed, it is neither taken over nor released.
    void set_disputed(bool disputed) { disputed_ = disputed; }
    // Gets, renews and moves the lease when that is due. `renew_lock`: if this member has the lock, it is to
    // keep it.
    void tick(bool renew_lock);
    // Asks for the lock: creates the leader record. Does nothing if there is no lease yet.
    void acquire();
    // Takes the lock from another member, if its record has not changed since `modified`. Unless the lease
    // was renewed just now, it only renews it, and has to be called again.
    void take_over(Revision modified);
    // Gives the lock back: deletes the leader record if it names this member.
    void release();
    // For the end of the agent: ends the lease with all its records. There will be no other one.
    void give_up();
    // When that was done, or the store did not answer in time.
    std::optional<Instant> given_up() const { return given_up_; }
    // The store is silent and enough members have confirmed this leader: the guard is to wait until then.
    void extend(Instant until);
    // The store answers again: for the guard, too, only the lease counts now.
    void retract();
    // Call this after a fence. If the guard has not yet confirmed the latest renewal's deadline, this sends
    // it again. Otherwise the agent would receive a confirmation of a deadline that the fence has removed.
    void repeat_pending_deadline();
    // How long the store took for each renewal.
    const Histogram& renewals() const { return renewals_; }
    // How long the guard has promised to wait because of `extend`.
    Instant extended_until() const { return extended_until_; }

    LeaseId id() const { return id_; }
    // The store has another history now, whose revisions have nothing to do with the former ones.
    // A lock that was asked for before counts as won on the oldest news. The lease may be gone, so it is
    // renewed at once.
    void forget_revisions() {
        last_sent_ = Instant{};
        taken_ = free_ = released_ = Revision();
        picture_ = Revision(1);
    }
    // When the latest renewal was sent.
    Instant last_renewal() const { return last_sent_; }
    // When `tick` has something to do next.
    Instant next_due() const;
    // The leader record names this member and hangs on its lease.
    bool holds() const;
    // The leader record names this member, but hangs on a lease that this agent has not had. A record without
    // a lease belongs to no agent.
    bool taken_by_another_agent() const;
    // How long this member may run a primary because of the lock. The epoch: not at all.
    Instant valid_until() const { return holds() && mirror_.watched() >= taken_ ? armed_until_ : Instant{}; }
    // The end of the lease, less the margin.
    Instant end() const { return valid_until_ - margin(); }
    // The revision of the store that this member knew when it asked for the lock. 0: the lock was not asked
    // for, but found to be its own.
    Revision picture() const { return picture_; }
    // A free lock means that the leases of all earlier leaders have ended. If this member has taken the lock
    // from another one, it gives it back only when that is so. Nothing: the lock was free.
    std::optional<Instant> former_leader_until() const { return former_until_; }
    // To be called when the store has changed.
    void note_former_leader();
    // That leader can acknowledge nothing any more, so its lease does not matter.
    void forget_former_leader();
    // The guard has not refused a deadline lately.
    bool enforced() const { return refused_ == Instant{} || clock_.now() - refused_ > ttl_; }
    // The store says that this member does not have the lock.
    bool lost() const;
    // The lease was not renewed when this was tried last, although the store may answer other questions: a
    // right was taken away, say, or it answers only now and then.
    bool withheld() const { return withheld_; }

  private:
    void take(Expectation expect);
    bool kept_for_former_leader() const { return former_until_ && clock_.now() < *former_until_; }
    bool needs_grant() const;
    void grant();
    void not_granted(const Error& error, Duration ttl);
    void heard(const Error* error, bool about_the_lease);
    void keep();
    void take_into_use();
    void retake(LeaseId lease);
    void arm_what_was_learnt();
    void ended(LeaseId lease);
    void gained(Revision revision);
    void renewed(Instant sent, Duration ttl);
    void arm(Instant until);
    bool initializes() const;
    Duration shortest_ttl() const;
    Duration interval() const;
    Duration call_limit() const;

    MemberName self_;
    Store& store_;
    StoreMirror& mirror_;
    Clock& clock_;
    Postgres& postgres_;
    Log& log_;
    std::function<void()> changed_;

    Duration ttl_ = std::chrono::seconds(30);
    Duration former_ttl_{};  // before it was changed: another member may still have such a lease
    Duration loop_wait_ = std::chrono::seconds(10);
    Duration margin_{};
    bool paused_ = false;
    bool disputed_ = false;
    LeaseId id_;
    LeaseId former_id_;
    Revision taken_;  // when the lock was taken; it counts once the store has shown all changes until then
    Revision picture_;
    Revision free_;  // the revision that created the leader record, if the lock was free then
    std::optional<Instant> former_until_;
    Revision released_;  // the leader record that this member has asked to delete: it does not count any more
    LeaseId next_;       // the lease for a new ttl, until it replaces id_
    Duration next_ttl_{};
    Instant next_valid_until_;
    Duration granted_ttl_{};
    Instant valid_until_;     // when the lease ends, by this machine's clock
    Instant armed_until_;     // the deadline that the guard has confirmed …
    Instant asked_until_;     // … and the one that it was last asked for
    Instant extended_until_;  // the same for `extend`: confirmed …
    Instant extending_;       // … and asked for
    Instant refused_;         // when the guard last refused a deadline
    Instant last_sent_;       // when the last renewal of the lease was sent
    Instant confirmed_at_;    // when the store last confirmed a renewal
    bool giving_up_ = false;
    std::optional<Instant> given_up_;
    bool withheld_ = false;
    LeaseId unknown_;  // the store has said once that it has no such lease
    Histogram renewals_;
    bool keeping_ = false;
    bool granting_ = false;
    Instant grant_due_;
    std::string grant_failure_;  // that was last logged
    Scope scope_;
};

}  // namespace pgherd::agent
