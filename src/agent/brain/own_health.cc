#include "agent/brain/own_health.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "lib/json/section.h"

namespace pgherd::agent {
namespace {

using health::Ailment;

// A parameter of PostgreSQL that is switched on or off: by ALTER SYSTEM, by the member's own file, or for the
// cluster.
std::optional<bool> configured_switch(const AgentState& state, const std::string& name) {
    for (const auto* parameters :
         {&state.seen.pg.altered, &state.config.postgres.parameters, &state.seen.config.parameters})
        if (const auto found = parameters->find(name); found != parameters->end())
            return found->second == "local" ? false : scalar_bool(Json(found->second));
    return std::nullopt;
}

Ailment ailment_of_replay(const PostgresState& pg) {
    if (pg.replay_held == ReplayObstacle::low_limits) return Ailment::replay_limits;
    if (pg.replay_paused) return Ailment::replay_paused;
    if (!pg.replay_held) return Ailment::none;
    switch (*pg.replay_held) {
        case ReplayObstacle::readers: return Ailment::replay_blocked;
        case ReplayObstacle::paused: return Ailment::replay_paused;
        case ReplayObstacle::restore_command: return Ailment::replay_restore_command;
        // A primary that has died may have sent half a record. That is no reason to turn readers away.
        case ReplayObstacle::unknown: return pg.streaming() ? Ailment::replay_stalled : Ailment::none;
        case ReplayObstacle::low_limits:
        case ReplayObstacle::delay: break;
    }
    return Ailment::none;
}

Ailment ailment_of_writes(const AgentState& state) {
    if (state.commits.waiting() && configured_switch(state, "synchronous_commit") != false)
        return Ailment::commits_wait;
    return configured_switch(state, "default_transaction_read_only") == true ? Ailment::read_only
                                                                             : Ailment::none;
}

// Replication is synchronous, but ALTER SYSTEM lets this server commit without waiting for a standby.
bool opts_out_by_alter_system(const AgentState& state) {
    return state.seen.config.synchronous_mode != SynchronousMode::off &&
           state.seen.pg.altered.contains("synchronous_commit") &&
           configured_switch(state, "synchronous_commit") == false;
}

void add_sentence(std::string& text, const std::string& sentence) {
    if (!text.empty()) text += text.ends_with('.') ? " " : "; ";
    text += sentence;
}

// This is derived from the latest observation and the store, because a paused agent does not maintain slots.
std::string logical_slot_trouble(const AgentState& state, const std::string& name) {
    const PostgresState& pg = state.seen.pg;
    if (!pg.primary() || !state.seen.cluster) return "";
    const StatusRecord& stored = state.seen.cluster->status;
    const BrokenSlots& broken = pg.broken_slots ? *pg.broken_slots : stored.broken_slots;
    if (broken.contains(name) && broken.at(name) == SlotDamage::recreated)
        return fmt::format(
            "Logical slot {} was re-created because a member had no copy of it when it was promoted, so its "
            "consumer has missed changes: drop the slot, wait until it exists again, and resynchronize the "
            "consumer.",
            name);
    const auto slot = std::ranges::find(pg.slots, name, &SlotState::name);
    if (slot != pg.slots.end() && slot->lost)
        return fmt::format(
            "PostgreSQL has invalidated logical slot {}: drop the slot, and resynchronize its consumer.",
            name);
    if (slot == pg.slots.end() && state.paused() && (stored.slots.contains(name) || broken.contains(name)))
        return fmt::format(
            "This primary has no copy of logical slot {}, so its consumer will miss changes: resume the "
            "cluster to re-create the slot.",
            name);
    return "";
}

}  // namespace

Ailment own_ailment(const AgentState& state, const Member& member) {
    const PostgresState& pg = state.seen.pg;
    if (!member.running()) return Ailment::none;
    if (pg.logins == Logins::unanswered) return Ailment::hangs;
    if (pg.logins == Logins::refused || !pg.running()) return Ailment::refuses_logins;
    const bool promotes = state.seen.running && state.seen.running->operation == ha::Operation::promote;
    if (!pg.primary() && (promotes || (pg.standby() && member.role == Role::primary)))
        return Ailment::not_promoted;
    if (state.decision.memory.rewind == ha::Memory::Rewind::refused) return Ailment::diverged;
    const Ailment at_work = pg.standby()   ? ailment_of_replay(pg)
                            : pg.primary() ? ailment_of_writes(state)
                                           : Ailment::none;
    if (at_work != Ailment::none) return at_work;
    if (pg.logins == Logins::used_up) return Ailment::connections_used_up;
    return pg.in_recovery ? Ailment::none : Ailment::hangs;
}

Troubles own_troubles(const AgentState& state) {
    Troubles all = state.seen.pg.troubles;
    for (const auto& [topic, text] : state.troubles) add_sentence(all[topic], text);
    for (const auto& [name, spec] : state.seen.config.slots)
        if (const std::string text = spec.logical ? logical_slot_trouble(state, name) : ""; !text.empty())
            add_sentence(all["slots"], text);
    if (opts_out_by_alter_system(state))
        all["synchronous-commit"] =
            "ALTER SYSTEM has lowered synchronous_commit, so a failover can lose acknowledged commits. Reset "
            "it there. If you want that, set it with pgherd ctl edit-config instead.";
    if (const auto& site = state.seen.config.site;
        site && state.paused() && !state.seen.pg.running() &&
        (site->rival || (!site->is_primary() && state.decision.memory.was_primary)))
        all["site"] =
            "The other site has been promoted, so this primary was stopped. Run `pgherd ctl resume`, and "
            "then `pgherd ctl site status`.";
    // Every gateway reports to the leader, so a standby would only repeat it.
    if (std::string text = state.gateways.troubles(); !text.empty() && state.serves_as_leader())
        all["gateways"] = std::move(text);
    if (const auto& last = state.seen.finished; last && last->operation == ha::Operation::bootstrap &&
                                                !last->ok &&
                                                !(state.seen.cluster && state.seen.cluster->initialize))
        all["bootstrap"] = "The cluster could not be initialized: " + last->error;
    if (state.decision.needs_operator) add_sentence(all["agent"], state.decision.text);
    return all;
}

std::string in_one_text(const Troubles& troubles) {
    std::string text;
    for (const auto& [topic, sentence] : troubles) add_sentence(text, sentence);
    return text;
}

std::vector<health::Problem> cluster_problems(const AgentState& state) {
    if (!state.seen.store_ok || !state.seen.cluster) return {health::lacks_store(state.config.name)};
    return health::judge(*state.seen.cluster);
}

}  // namespace pgherd::agent
