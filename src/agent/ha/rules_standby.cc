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
     "PostgreSQL cannot distinguish this member's name from another member's. It is not started until an "
     "administrator renames this member.",
     "Who counts as a member", false, [](const Facts& f) { return confused_with(f) != nullptr; },
     [](const Facts& f, Decision& d) {
         say(d,
             "Cannot start PostgreSQL: it cannot distinguish the names {} and {}. Rename this member. Names "
             "must differ in their first 63 characters, and in more than case, dots, hyphens and "
             "underscores.",
             f.self().text(), confused_with(f)->name.text());
         d.needs_operator = true;
     }},
};

constexpr Rule kStandby[] = {
    {"restart-a-stuck-standby",
     "The postmaster of this standby is hung, or its WAL replay is stalled for a reason that a restart can "
     "fix. It is restarted.",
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
