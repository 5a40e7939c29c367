// This member cannot be a standby as it is: PostgreSQL would confuse it with another one, or it is stuck.
#include "agent/ha/rule.h"
#include "agent/ha/slots.h"
#include "lib/base/text.h"

namespace pgherd::ha {

namespace {

// Of two members that start at the same time, the first by name goes on.
const Member* confused_with(const Facts& f) {
    for (const auto& [name, other] : f.view.members) {
        const bool same_slot = f.seen.config.use_slots && slot_name(name) == slot_name(f.self());
        const bool alike = name != f.self() && (same_slot || iequals(name.text(), f.self().text()));
        if (alike && (other.running() || f.leader == name || name < f.self())) return &other;
    }
    return nullptr;
}

constexpr Rule kName[] = {
    {"name-would-be-confused",
     "PostgreSQL cannot tell the name of this member from that of another one. It is not started until an "
     "administrator has renamed this member.",
     "Who counts as a member", false, [](const Facts& f) { return confused_with(f) != nullptr; },
     [](const Facts& f, Decision& d) {
         say(d,
             "PostgreSQL is not started: it cannot tell the names {} and {} apart. Rename this member. Names "
             "must differ in their first 63 characters, and in more than case, dots, hyphens and "
             "underscores.",
             f.self().text(), confused_with(f)->name.text());
         d.needs_operator = true;
     }},
};

constexpr Rule kStandby[] = {
    {"restart-a-stuck-standby",
     "The postmaster of this standby hangs, or its replay stands still for a reason that a restart can end. "
     "It is stopped, and then started again.",
     "A standby that cannot serve", true,
     [](const Facts& f) { return f.stuck.restart_at && f.now >= *f.stuck.restart_at; },
     [](const Facts& f, Decision& d) {
         const PostgresState& pg = f.seen.pg;
         const bool hangs = pg.logins == Logins::unanswered;
         const bool in_order = !hangs && (!pg.in_recovery || pg.replay_held == ReplayObstacle::low_limits);
         if (pg.replay_held) d.memory.restarted_at = pg.replayed;
         if (!hangs && !pg.replay_held) d.memory.restarted_for = f.view.leader->modified;
         keep_lock(f, d);
         act(d, Stop{in_order ? StopKind::standby : StopKind::immediate});
     }},
};

}  // namespace

constinit const std::span<const Rule> kNameRules = kName;
constinit const std::span<const Rule> kStandbyRules = kStandby;

}  // namespace pgherd::ha
