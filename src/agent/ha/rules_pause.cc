// The cluster is paused, so an operator is in charge. Nothing starts, promotes, demotes or rewinds by itself.
// A running primary keeps its lock.
#include "agent/ha/rule.h"

namespace pgherd::ha {

namespace {

bool asked_to_lead(const Facts& f) {
    return f.request.wanted && f.request.wanted->candidate == f.self() && !f.request.wanted->scheduled_at &&
           f.seen.self.may_lead;
}

constexpr Rule kPause[] = {
    {"paused-postgres-down",
     "The cluster is paused, and PostgreSQL is down. It stays down, and the lock is released.",
     "Patroni: _run_cycle", false, [](const Facts& f) { return f.down && !f.memory.returns_in_pause; },
     release_lock},

    {"paused-not-primary",
     "The cluster is paused, and this standby holds the lock although no administrator requested that. It "
     "releases the lock.",
     "Patroni: process_healthy_cluster", false,
     [](const Facts& f) { return f.lock_recorded && f.standby && !f.standby_cluster && !asked_to_lead(f); },
     release_lock},

    {"paused-primary-without-lock",
     "The cluster is paused. PostgreSQL is running as a primary while another member holds the lock; an "
     "administrator must resolve this.",
     "Patroni: process_healthy_cluster", false, [](const Facts& f) { return f.another_leads && f.primary; },
     nothing},

    {"paused-standby",
     "The cluster is paused and has no leader. This standby does not try to become the leader.",
     "Patroni: is_healthiest_node", false,
     [](const Facts& f) { return f.unlocked && f.standby && !asked_to_lead(f); }, nothing},
};

}  // namespace

constinit const std::span<const Rule> kPauseRules = kPause;

}  // namespace pgherd::ha
