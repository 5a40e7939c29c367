#include "agent/brain/lease.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/assert.h"

namespace pgherd::agent {

using namespace std::chrono_literals;

namespace {
constexpr std::string_view kLeader = "leader";
constexpr Duration kGrantAgain = 30s;  // until a lease for a new ttl is asked for again, if it was refused
bool answered(const Error& error) {
    return error.code != ErrorCode::unavailable && error.code != ErrorCode::timeout;
}
}  // namespace

Duration fence_margin(Duration ttl) {
    return std::clamp<Duration>(ttl / 20, 100ms, 1s);
}

Lease::Lease(MemberName self, Store& store, StoreMirror& mirror, Clock& clock, Postgres& postgres, Log& log,
             std::function<void()> changed)
    : self_(std::move(self)),
      store_(store),
      mirror_(mirror),
      clock_(clock),
      postgres_(postgres),
      log_(log),
      changed_(std::move(changed)) {}

void Lease::configure(Duration ttl, Duration loop_wait, bool paused) {
    if (ttl != ttl_) {
        former_ttl_ = id_.value() == 0 ? Duration{} : ttl_;
        ttl_ = ttl;
        grant_due_ = Instant{};
    }
    loop_wait_ = loop_wait;
    if (std::exchange(paused_, paused) == paused) return;
    // In a pause no primary is ended, not even by a deadline from before it.
    if (paused)
        postgres_.disarm([](Status) {});
    else if (holds())
        arm(end());
}

Duration Lease::margin() const {
    const Duration most = ttl_ / 4;
    return std::max(fence_margin(ttl_), margin_ < Duration::zero() ? most : std::min(margin_, most));
}

// The present lease is renewed by its own ttl until there is one for the new ttl.
Duration Lease::shortest_ttl() const {
    return id_.value() == 0 ? ttl_ : std::min(ttl_, granted_ttl_);
}

Duration Lease::interval() const {
    return std::min<Duration>(loop_wait_, shortest_ttl() / 4);
}

Duration Lease::call_limit() const {
    return std::clamp<Duration>(shortest_ttl() / 4, 500ms, 5s);
}

Instant Lease::next_due() const {
    if (giving_up_) return Instant::max();
    if (id_.value() == 0) return grant_due_;
    return last_sent_ == Instant{} ? last_sent_ : last_sent_ + interval();
}

bool Lease::holds() const {
    auto view = mirror_.view();
    if (!view || id_.value() == 0 || !view->led_by(self_)) return false;
    if (view->leader->modified == released_) return false;
    LeaseId lease = view->leader->lease;
    return lease == id_ || (next_.value() != 0 && lease == next_);
}

bool Lease::taken_by_another_agent() const {
    const auto view = mirror_.view();
    if (!view || !view->led_by(self_)) return false;
    const LeaseId lease = view->leader->lease;
    return lease.value() != 0 && lease != id_ && lease != next_ && lease != former_id_;
}

// This member makes a new cluster: its primary runs before there is a lock, for as long as the lease.
bool Lease::initializes() const {
    auto view = mirror_.view();
    return view && id_.value() != 0 && view->initialize_exists && !view->initialize &&
           view->initialize_lease == id_;
}

bool Lease::lost() const {
    auto view = mirror_.view();
    return view && !view->led_by(self_);
}

void Lease::tick(bool renew_lock) {
    if (giving_up_) return;
    if (mirror_.reloading() || (holds() && mirror_.watched() < taken_)) mirror_.reload();
    if (unknown_.value() != 0 && !holds()) ended(std::exchange(unknown_, LeaseId()));
    if (needs_grant() && !granting_ && clock_.now() >= grant_due_) grant();
    if (id_.value() == 0 || keeping_) return;
    auto view = mirror_.view();
    if (next_.value() != 0 && holds())
        retake(next_);
    else if (next_.value() != 0)
        take_into_use();
    else if (view && view->led_by(self_) &&
             (view->leader->lease != id_ || (renew_lock && view->leader->modified == released_)))
        retake(id_);
    if (clock_.now() >= next_due() && (renew_lock || !holds())) keep();
    arm_what_was_learnt();
}

// The answer to the write that took the lock may get lost. Then the watch shows that this member has it.
void Lease::arm_what_was_learnt() {
    if (holds() && armed_until_ < end() && asked_until_ < end() && end() > clock_.now()) arm(end());
}

bool Lease::needs_grant() const {
    return id_.value() == 0 || (granted_ttl_ != ttl_ && next_.value() == 0);
}

void Lease::grant() {
    granting_ = true;
    Instant sent = clock_.now();
    grant_due_ = sent + interval();
    Duration ttl = ttl_;
    store_.grant(ttl, sent + call_limit(), scope_.bind([this, sent, ttl](Result<LeaseId> result) {
        granting_ = false;
        heard(result ? nullptr : &result.error(), id_.value() == 0);
        if (!result) {
            not_granted(result.error(), ttl);
        } else {
            grant_failure_.clear();
            next_ = *result;
            next_ttl_ = ttl;
            next_valid_until_ = sent + ttl;
            if (id_.value() == 0) take_into_use();
        }
        changed_();
    }));
}

// The store has answered a request for a lease, or has not. That it is not renewed matters only for the lease
// on which the lock hangs, not for the one with a new ttl.
void Lease::heard(const Error* error, bool about_the_lease) {
    bool answers = !error || answered(*error);
    mirror_.contact(answers);
    if (error) mirror_.note_refusal(*error);
    if (about_the_lease) withheld_ = error && error->code != ErrorCode::not_found;
}

void Lease::not_granted(const Error& error, Duration ttl) {
    std::string what = "cannot acquire a lease";
    if (id_.value() != 0) {
        what = fmt::format("cannot acquire a lease with the new ttl of {}, so {} remains in effect",
                           to_text(ttl), to_text(granted_ttl_));
        if (ttl == ttl_ && answered(error)) grant_due_ = clock_.now() + kGrantAgain;
    }
    std::string text = with_context(error, what).message;
    if (std::exchange(grant_failure_, text) != text) log_.warning("lease-not-granted", std::move(text));
}

void Lease::take_into_use() {
    if (id_.value() != 0) former_id_ = id_;
    id_ = std::exchange(next_, LeaseId());
    granted_ttl_ = next_ttl_;
    valid_until_ = next_valid_until_;
    last_sent_ = next_valid_until_ - next_ttl_;
}

void Lease::keep() {
    keeping_ = true;
    Instant sent = last_sent_ = clock_.now();
    store_.keep(id_, sent + call_limit(), scope_.bind([this, sent, id = id_](Result<Duration> result) {
        keeping_ = false;
        heard(result ? nullptr : &result.error(), id == id_);
        if (result) renewals_.add(clock_.now() - sent);
        if (result && id == id_) {
            confirmed_at_ = clock_.now();
            renewed(sent, std::min(*result, granted_ttl_));
        } else if (!result && result.error().code == ErrorCode::not_found) {
            // The store may have lost its records, which leaves the primary its right, and the watch is about
            // to say so. If the lease was revoked, it says that the lock is gone.
            if (!holds() || std::exchange(unknown_, id) == id) ended(id);
        } else if (!result) {
            log_.warning("lease-not-renewed", with_context(result.error(), "cannot renew the lease").message);
        }
        changed_();
    }));
}

void Lease::ended(LeaseId lease) {
    if (lease != id_) return;
    log_.warning("lease-lost", "this member's lease has expired in the store");
    former_id_ = std::exchange(id_, LeaseId());
    grant_due_ = Instant{};  // ask for a new one at once
}

void Lease::renewed(Instant sent, Duration ttl) {
    valid_until_ = std::max(valid_until_, sent + ttl);
    if (holds() || initializes()) arm(end());
}

void Lease::arm(Instant until) {
    PGHERD_ASSERT(until <= end(), "the guard would let a primary run longer than its lease");
    if (until <= clock_.now()) return;  // the guard would end PostgreSQL at once
    asked_until_ = until;
    // In a pause there is no deadline. An extension that members have confirmed is not cut short.
    const Instant deadline = paused_ ? Instant::max() : std::max(until, extending_);
    postgres_.arm(deadline, scope_.bind([this, until](Status confirmed) {
        refused_ = confirmed ? Instant{} : clock_.now();
        if (confirmed)
            armed_until_ = until;
        else
            log_.error("guard-silent",
                       with_context(confirmed.error(), "the guard rejected the lease deadline").message);
        changed_();
    }));
}

void Lease::repeat_pending_deadline() {
    if (holds() && enforced() && asked_until_ > armed_until_) arm(end());
}

// Before this member had the lock, others may have changed the synchronous set, a request or a timeline. The
// lock is not used before that is known.
void Lease::gained(Revision revision) {
    taken_ = revision;
    if (mirror_.watched() < revision) mirror_.reload();
}

void Lease::acquire() {
    take(IfAbsent{});
}

// The lock must outlast the former leader's right to write, even if this member fails at once. That right
// ends a margin less than a ttl from now, so the lease is renewed just before the write.
void Lease::take_over(Revision modified) {
    const Instant recently = clock_.now() - fence_margin(ttl_) / 2;
    if (confirmed_at_ < recently) {
        if (id_.value() != 0 && !keeping_ && last_sent_ < recently) keep();
        return;
    }
    // This member may have created the record itself, and lost it to the other one since.
    free_ = Revision();
    take(IfRevision{modified});
}

void Lease::take(Expectation expect) {
    std::string key(kLeader);
    if (id_.value() == 0 || mirror_.writing(key) || mirror_.reloading()) return;
    // Nobody can have led between the record that is replaced and this member's.
    picture_ = std::holds_alternative<IfAbsent>(expect) ? mirror_.watched() : Revision();
    mirror_.write(
        {key, std::move(expect), self_.text(), id_}, call_limit(), [this, id = id_](Result<Revision> result) {
            if (result) {
                log_.info("lock-acquired", "acquired the leader lock");
                gained(*result);
                renewed(valid_until_ - granted_ttl_, granted_ttl_);
                last_sent_ = Instant{};  // the lease may end soon, so it is renewed at once
            } else if (result.error().code == ErrorCode::conflict) {
                log_.info("lock-race-lost", "another member acquired the leader lock first");
            } else if (result.error().code == ErrorCode::not_found) {
                ended(id);
            } else {
                log_.warning("lock-not-acquired",
                             with_context(result.error(), "cannot acquire the leader lock").message);
            }
        });
}

// The leader record names this member, but hangs on another lease of it: the one before the ttl was changed,
// or before the agent was restarted. Or its deletion was asked for, and the answer is not known.
void Lease::retake(LeaseId lease) {
    std::string key(kLeader);
    auto view = mirror_.view();
    if (!view || !view->leader || mirror_.writing(key) || disputed_) return;
    bool held = holds();
    mirror_.write({key, IfRevision{view->leader->modified}, self_.text(), lease}, call_limit(),
                  [this, lease, held](Result<Revision> result) {
                      if (!result && lease == next_ && result.error().code == ErrorCode::not_found)
                          next_ = LeaseId();  // it has ended already; another one is asked for
                      if (!result) return;
                      if (!held) picture_ = Revision();
                      if (!held) gained(*result);
                      if (lease == next_) take_into_use();
                      renewed(valid_until_ - granted_ttl_, granted_ttl_);
                  });
}

// A record that was created for this member shows that the lock was free. One that was another member's
// before was taken from it.
void Lease::note_former_leader() {
    const auto view = mirror_.view();
    const Record* record = view && view->led_by(self_) ? mirror_.record(std::string(kLeader)) : nullptr;
    // The lock was free when this member took it, perhaps by an earlier agent.
    if (record && record->created == record->modified) free_ = record->created;
    if (!record || !holds() || record->created == free_)
        former_until_.reset();
    else if (!former_until_)
        former_until_ = clock_.now() + std::max(ttl_, former_ttl_);
}

void Lease::forget_former_leader() {
    const Record* record = mirror_.record(std::string(kLeader));
    if (record && former_until_) free_ = record->created;
    former_until_.reset();
}

void Lease::release() {
    std::string key(kLeader);
    auto view = mirror_.view();
    if (!view || !view->led_by(self_) || mirror_.writing(key) || kept_for_former_leader() || disputed_)
        return;
    // A deletion that arrives late must not delete a lock that this member has taken since.
    released_ = view->leader->modified;
    mirror_.write({key, IfRevision{released_}, std::nullopt, {}}, call_limit(),
                  [this](Result<Revision> result) {
                      if (result) log_.info("lock-released", "released the leader lock");
                  });
}

void Lease::give_up() {
    if (std::exchange(giving_up_, true)) return;
    auto done = scope_.bind([this](Status) {
        given_up_ = clock_.now();
        changed_();
    });
    if (id_.value() == 0 || kept_for_former_leader()) return done(Status{});
    store_.revoke(std::exchange(id_, LeaseId()), clock_.now() + call_limit(), std::move(done));
}

void Lease::extend(Instant until) {
    until -= margin();
    if (until <= std::max({extending_, armed_until_, clock_.now()})) return;
    extending_ = until;
    postgres_.arm(until, scope_.bind([this, until](Status confirmed) {
        if (until == extending_ && confirmed) extended_until_ = until;
        if (until == extending_ && !confirmed) extending_ = extended_until_;
        changed_();
    }));
}

void Lease::retract() {
    bool extended = std::exchange(extending_, Instant{}) > armed_until_;
    extended_until_ = Instant{};
    if (extended && holds() && armed_until_ > clock_.now()) arm(std::min(armed_until_, end()));
}

}  // namespace pgherd::agent
