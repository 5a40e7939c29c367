#include "agent/brain/slot_keeper.h"

#include <algorithm>
#include <utility>

#include "agent/ha/slots.h"

namespace pgherd::agent {

using namespace std::chrono_literals;

void SlotKeeper::keep() {
    auto view = mirror_.view();
    if (!view || syncing_slots_ || !instance_.state().in_recovery || state_.paused()) return;
    Instant now = clock_.now();
    const bool leads_standbys = state_.standby_cluster() && view->led_by(state_.config.name);
    ha::SlotInput input{.self = state_.config.name,
                        .leads = instance_.state().primary() || leads_standbys,
                        .may_lead = state_.config.tags.may_lead(),
                        .cluster = view.get(),
                        .config = &state_.seen.config,
                        .last_seen = {},
                        .now = now};
    ha::note_slots(slots_last_seen_, input);
    input.last_seen = slots_last_seen_;
    state_.retained_slots = ha::retained_slots(input);
    auto wanted = ha::wanted_slots(input);
    bool due = now - slots_synced_ >= state_.seen.config.loop_wait;
    if (wanted == slots_ && !due) return;
    syncing_slots_ = true;
    slots_synced_ = now;
    keep_logical_slots();
    slots_ = wanted;
    instance_.port().sync_slots(std::move(wanted), scope_.bind([this](Status result) {
        syncing_slots_ = false;
        if (!result)
            log_.warning("slots", with_context(result.error(), "cannot keep the replication slots").message);
    }));
}

void SlotKeeper::keep_logical_slots() {
    std::map<std::string, LogicalSlot> wanted;
    const auto view = mirror_.view();
    for (const auto& [name, spec] : state_.seen.config.slots) {
        const auto published = view->status.slots.find(name);
        const bool known = published != view->status.slots.end();
        if (spec.logical) wanted[name] = {spec, known ? published->second : Lsn{}};
    }
    if (state_.standby_cluster()) return;
    instance_.port().keep_logical_slots(std::move(wanted), scope_.bind([this](Status result) {
        std::string why = result ? "" : result.error().message;
        if (std::exchange(logical_slots_failure_, why) != why && !result)
            log_.warning("logical-slots", std::move(why));
    }));
}

// Permanent logical slots of the leader that this standby has no copy of. From version 17 on PostgreSQL
// copies them itself.
std::vector<std::string> SlotKeeper::to_copy() const {
    const PostgresState& pg = instance_.state();
    const auto view = mirror_.view();
    const bool copies = pg.standby() && pg.server_version < 170000 && state_.config.tags.may_lead() &&
                        !state_.standby_cluster() && view;
    std::vector<std::string> missing;
    if (!copies || clock_.now() < copy_slots_not_before_) return missing;
    for (const auto& [name, spec] : state_.seen.config.slots)
        if (spec.logical && view->status.slots.contains(name) &&
            std::ranges::find(pg.slots, name, &SlotState::name) == pg.slots.end())
            missing.push_back(name);
    return missing;
}

// A new standby may lack the WAL that a slot needs. Then it waits until the subscriber has moved the slot on.
void SlotKeeper::copy(const Upstream& from, std::string_view rule) {
    auto start = [this, from, names = to_copy()](Postgres& postgres, Done<void> done) {
        auto tell = [this, done = std::move(done)](Result<bool> copied) mutable {
            const bool in_vain = copied && !*copied;
            copy_slots_not_before_ = clock_.now() + (in_vain ? Duration(15s) : Duration(5min));
            done(copied ? Status{} : std::unexpected(copied.error()));
        };
        postgres.copy_slots(from, names, state_.config.postgres.pg_ctl_timeout, scope_.bind(std::move(tell)));
    };
    instance_.run(ha::Operation::restart, rule, start);
}

std::map<std::string, Lsn> SlotKeeper::positions() const {
    std::map<std::string, Lsn> slots;
    if (!state_.serves_as_leader()) return slots;
    for (const SlotState& slot : state_.seen.pg.slots) {
        auto position = slot.logical ? slot.confirmed_flush_lsn : slot.restart_lsn;
        if (position && !slot.lost) slots[slot.name] = *position;
    }
    // Standbys keep a slot for this member, too, because it may have to follow one of them.
    if (state_.seen.config.use_slots) slots[ha::slot_name(state_.config.name)] = state_.seen.pg.position;
    return slots;
}

std::vector<std::string> SlotKeeper::uncopied() const {
    return to_copy();
}

}  // namespace pgherd::agent
