#include "agent/brain/slot_keeper.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cluster/patroni/records.h"
#include "lib/base/text.h"

namespace pgherd::agent {

using namespace std::chrono_literals;

namespace {

constexpr Duration kHandingOn = 1s;
// Slots that are as they should be are looked at again after this time, or after loop_wait if that is longer.
constexpr Duration kRest = 10s;
// After an attempt that has brought no copy. The pause doubles.
constexpr Duration kFirstCopyPause = 15s;
constexpr Duration kLongestCopyPause = 5min;
// A copy that is missing for a shorter time is probably on its way.
constexpr Duration kUncopiedPatience = 1min;

bool has_logical_slots(const DynamicConfig& config) {
    return std::ranges::any_of(config.slots, [](const auto& slot) { return slot.second.logical; });
}

}  // namespace

void SlotKeeper::keep(const std::map<MemberName, Lsn>& reached) {
    const auto view = mirror_.view();
    if (!view) return;
    const ha::SlotInput input = note_members(*view, reached);
    plan_copies();
    if (!instance_.state().running() || !instance_.state().in_recovery) return;
    handing_on_since_.reset();
    const PostgresState& pg = instance_.state();
    if (seen_slots_ != pg.slots || seen_replayed_ != pg.replayed || has_logical_slots(state_.seen.config)) {
        seen_slots_ = pg.slots;
        seen_replayed_ = pg.replayed;
        stirred_at_ = clock_.now();
    }
    await_standbys();
    const auto& running = instance_.running();
    const bool promotes = running && running->operation == ha::Operation::promote;
    if (state_.paused() && !promotes) return;
    if (!running || promotes || running->operation == ha::Operation::checkpoint) keep_logical_slots();
    if (!running) keep_physical_slots(input);
    // Until standbys know of a new slot, nobody can tell that a failover would lose it.
    if (instance_.state().primary()) publish_logical_slots(true);
}

bool SlotKeeper::is_due(Instant kept) const {
    const Duration passed = clock_.now() - kept;
    return passed >= state_.seen.config.loop_wait && (stirred_at_ >= kept || passed >= kRest);
}

// While the store is away, the leader tells them with each request for a confirmation.
std::map<std::string, Lsn> SlotKeeper::leaders_positions() const {
    std::map<std::string, Lsn> positions = mirror_.view()->status.slots;
    if (state_.bound_in_failsafe())
        for (const auto& [name, position] : state_.failsafe_slots)
            positions[name] = std::max(positions[name], position);
    return positions;
}

ha::SlotInput SlotKeeper::note_members(const ClusterView& view, const std::map<MemberName, Lsn>& reached) {
    const PostgresState& pg = instance_.state();
    // Until its promotion, the holder of the lock adopts the stored list like any standby.
    const bool awaits_promotion = pg.standby() && !state_.standby_cluster();
    ha::SlotInput input{.self = state_.config.name,
                        .leads = pg.primary() || (view.led_by(state_.config.name) && !awaits_promotion),
                        .may_lead = state_.config.tags.may_lead(),
                        .cluster = &view,
                        .config = &state_.seen.config,
                        .positions = leaders_positions(),
                        .last_seen = {},
                        .now = clock_.now(),
                        .reached = reached,
                        .may_drop = pg.running() && !state_.paused(),
                        .agent_is_new = !std::exchange(has_noted_slots_, true)};
    for (const SlotState& slot : pg.slots)
        if (slot.active) input.in_use.insert(slot.name);
    ha::note_slots(slots_last_seen_, input);
    input.last_seen = slots_last_seen_;
    state_.retained_slots = ha::retained_slots(input);
    return input;
}

void SlotKeeper::keep_physical_slots(const ha::SlotInput& input) {
    if (syncing_slots_) return;
    auto wanted = ha::wanted_slots(input);
    if (wanted == slots_ && !is_due(slots_synced_)) return;
    syncing_slots_ = true;
    slots_synced_ = input.now;
    slots_ = wanted;
    instance_.port().sync_slots(std::move(wanted), scope_.bind([this](Status result) {
        syncing_slots_ = false;
        if (result) return;
        stirred_at_ = clock_.now();
        log_.warning("slots", with_context(result.error(), "cannot maintain the replication slots").message);
    }));
}

void SlotKeeper::keep_logical_slots() {
    std::map<std::string, Lsn> told = leaders_positions();
    std::map<std::string, LogicalSlot> wanted;
    for (const auto& [name, spec] : state_.seen.config.slots)
        if (spec.logical) wanted[name] = {spec, told[name]};
    for (const auto& [name, damage] : mirror_.view()->status.broken_slots)
        if (wanted.contains(name)) wanted[name].damage = damage;
    const bool primary = instance_.state().primary();
    if (!is_due(logical_slots_kept_) && wanted == logical_slots_ && primary == kept_as_primary_) return;
    const bool may_change = primary && !wanted.empty();
    logical_slots_ = wanted;
    logical_slots_kept_ = clock_.now();
    kept_as_primary_ = primary;
    instance_.port().keep_logical_slots(std::move(wanted), scope_.bind([this, may_change](Status result) {
        std::string why = result ? "" : result.error().message;
        if (std::exchange(logical_slots_failure_, why) != why && !result)
            log_.warning("logical-slots", std::move(why));
        if (may_change) instance_.observe();
    }));
}

// Also in a pause: consumers would wait for a standby that is gone.
void SlotKeeper::await_standbys() {
    const PostgresState& pg = instance_.state();
    if (!pg.primary() || pg.server_version < 170000 || clock_.now() < await_not_before_) return;
    if (std::exchange(awaited_by_, pg.postmaster_start_time) != pg.postmaster_start_time) awaited_.clear();
    std::vector<std::string> wanted;
    if (has_logical_slots(state_.seen.config))
        wanted = ha::awaited_slots(*mirror_.view(), state_.seen.config, pg, awaited_);
    if (wanted == awaited_) return;
    auto tell = [this, before = std::exchange(awaited_, wanted)](Status result) {
        if (result) return;
        log_.warning("logical-slots", "cannot set synchronized_standby_slots: " + result.error().message);
        awaited_ = before;
        await_not_before_ = clock_.now() + 1s;
    };
    instance_.port().await_standbys(std::move(wanted), scope_.bind(std::move(tell)));
}

std::map<std::string, Lsn> SlotKeeper::positions() const {
    std::map<std::string, Lsn> slots;
    if (!state_.serves_as_leader()) return slots;
    for (const SlotState& slot : state_.seen.pg.slots) {
        auto position = slot.logical ? slot.confirmed_flush_lsn : slot.restart_lsn;
        if (position && !slot.lost) slots[slot.name] = *position;
    }
    // A stored position shows that the former primary had the slot. It must stay in the store until the new
    // primary has checked whether it has that slot too.
    if (state_.seen.pg.primary() && !state_.seen.pg.broken_slots && mirror_.view())
        for (const auto& slot : mirror_.view()->status.slots)
            if (state_.seen.config.is_logical_slot(slot.first)) slots.insert(slot);
    // Standbys keep a slot for this member, too, because it may have to follow one of them.
    if (state_.seen.config.use_slots) slots[ha::slot_name(state_.config.name)] = state_.seen.pg.position;
    return slots;
}

// True: the store has them already.
bool SlotKeeper::publish_logical_slots(bool only_new) {
    if (!has_logical_slots(state_.seen.config) || !state_.leads() || !mirror_.ok() || state_.seen.doubt)
        return true;
    const StatusRecord& stored = mirror_.view()->status;
    StatusRecord status = stored;
    for (const auto& [name, position] : positions())
        if (state_.seen.config.is_logical_slot(name) && (!only_new || !status.slots.contains(name)))
            status.slots[name] = std::max(status.slots[name], position);
    status.broken_slots = state_.seen.pg.broken_slots.value_or(stored.broken_slots);
    if (status.slots == stored.slots && status.broken_slots == stored.broken_slots) return true;
    if (!mirror_.writing("status")) mirror_.write({"status", Always{}, write_status(status), {}}, kHandingOn);
    return false;
}

bool SlotKeeper::hand_on() {
    const PostgresState& pg = instance_.state();
    if (!pg.writes_no_more() || !pg.control || pg.control->state != ControlState::shut_down) return true;
    if (!handing_on_since_) handing_on_since_ = clock_.now();
    return clock_.now() - *handing_on_since_ >= kHandingOn || publish_logical_slots(false);
}

std::vector<std::string> SlotKeeper::uncopied() const {
    const PostgresState& pg = instance_.state();
    std::vector<std::string> missing;
    if (!pg.standby() || !state_.config.tags.may_lead() || state_.standby_cluster() || !mirror_.view())
        return missing;
    for (const auto& [name, spec] : state_.seen.config.slots) {
        if (!spec.logical || !leaders_positions().contains(name)) continue;
        const auto copy = std::ranges::find(pg.slots, name, &SlotState::name);
        if (copy == pg.slots.end() || !copy->logical || copy->lost || copy->outdated) missing.push_back(name);
    }
    return missing;
}

ha::CopyTurn SlotKeeper::turn() const {
    if (uncopied_.empty() || !mirror_.view()) return ha::CopyTurn::later;
    const ClusterView& view = *mirror_.view();
    const Member* leader = view.leader_member();
    const bool follows =
        instance_.state().streaming() && leader && leader->takes_writes() && !leader->handing_over;
    if (!follows || !mirror_.ok() || state_.paused() || clock_.now() < copy_not_before_)
        return ha::CopyTurn::later;
    return ha::copy_turn(state_.config.name, view, state_.seen.config, clock_.now() - uncopied_since_);
}

std::vector<std::string> SlotKeeper::to_copy() const {
    return turn() == ha::CopyTurn::now ? uncopied() : std::vector<std::string>();
}

void SlotKeeper::plan_copies() {
    // What is known of the slots during an operation is from before it.
    if (instance_.running()) return;
    std::vector<std::string> missing = uncopied();
    if (!std::ranges::includes(uncopied_, missing)) {
        uncopied_since_ = clock_.now();
        copy_not_before_ = {};
        copy_pause_ = {};
        copy_failure_.clear();
    }
    // A server that does not answer may still lack them.
    if (instance_.state().in_recovery) uncopied_ = std::move(missing);
    const ha::CopyTurn next = turn();
    state_.restarts_for_slots = next == ha::CopyTurn::now || next == ha::CopyTurn::when_not_synchronous;
    std::string why;
    if (next == ha::CopyTurn::by_hand)
        why =
            "this is the only synchronous standby, so restart it manually when commits can afford a short "
            "wait";
    else if (!uncopied_.empty() && clock_.now() - uncopied_since_ >= kUncopiedPatience)
        why = copy_failure_.empty() ? "it will be copied once this standby is streaming and can be restarted"
                                    : copy_failure_;
    if (why.empty())
        state_.troubles.erase("slots");
    else
        state_.troubles["slots"] = fmt::format(
            "This standby has no usable copy of logical slot {}, so a failover to it would lose the slot: "
            "{}.",
            join(uncopied_, ", "), why);
}

void SlotKeeper::copy(const Upstream& from, std::string_view rule) {
    auto start = [this, from, names = uncopied()](Postgres& postgres, Done<void> done) {
        auto tell = [this, done = std::move(done)](Result<bool> copied) mutable {
            copy_pause_ = std::clamp(2 * copy_pause_, kFirstCopyPause, kLongestCopyPause);
            copy_not_before_ = clock_.now() + copy_pause_;
            copy_failure_ = !copied   ? copied.error().message
                            : *copied ? "copying it failed, see the log"
                                      : "it requires too much WAL that this standby does not have, so let "
                                        "its consumer catch up";
            done(copied ? Status{} : std::unexpected(copied.error()));
        };
        postgres.copy_slots(from, names, state_.config.postgres.pg_ctl_timeout, scope_.bind(std::move(tell)));
    };
    instance_.run(ha::Operation::restart, rule, start);
}

}  // namespace pgherd::agent
