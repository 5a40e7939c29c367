#include "platform/roster/key_change.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "lib/base/text.h"
#include "platform/roster/token.h"
#include "platform/systemd/render_machine.h"
#include "postgres/scram/scram.h"

namespace pgherd::machine {
namespace {

void begin_next_step(KeyChange& change) {
    change.done.clear();
    if (change.step != KeyStep::passwords) {
        change.step = static_cast<KeyStep>(std::to_underlying(change.step) + 1);
        if (change.step == KeyStep::use) change.in_force = change.next;
    } else if (change.again) {
        change = {.step = KeyStep::due, .in_force = change.in_force, .holders = change.holders};
    } else {
        change = {.in_force = change.in_force};
    }
}

}  // namespace

void request_key_change(Roster& roster) {
    roster.tokens.clear();
    KeyChange& change = roster.keys;
    // No machine uses the new keys before the step `use`, so until then the change can start over.
    if (change.step >= KeyStep::use)
        change.again = true;
    else
        change = {.step = KeyStep::due, .in_force = change.in_force, .holders = change.holders};
}

bool keys_are_in_transit(const KeyChange& change) {
    return change.step >= KeyStep::trust && change.step <= KeyStep::revoke;
}

std::string inability_to_change_keys(const std::string& name, const State& state) {
    if (!state.replaces_keys) return name + " runs an older release of pgherd";
    if (state.unmanaged_password.empty()) return {};
    return fmt::format("the agent of {} does not read its password from {}/{}", name, kMachineSecretsDir,
                       state.unmanaged_password);
}

std::string key_change_obstacle(const Roster& roster, const States& states) {
    for (const Entry& entry : roster.machines) {
        const State* state = state_of(states, entry.name);
        if (!entry.joined) return entry.name + " has not finished joining";
        if (!state) return entry.name + " is unreachable";
        if (std::string why = inability_to_change_keys(entry.name, *state); !why.empty()) return why;
    }
    for (const Entry& entry : roster.machines)
        if (const State* state = state_of(states, entry.name);
            entry.seated && !(state->votes && state->settled))
            return "etcd is not ready on " + entry.name;
    return {};
}

void begin_key_change(KeyChange& change, const std::string& next) {
    change.step = KeyStep::trust;
    change.next = next;
    change.done.clear();
}

bool step_restarts_etcd(KeyStep step) {
    return step == KeyStep::trust || step == KeyStep::revoke;
}

bool has_turn_to_restart(const Roster& roster, const std::string& id) {
    const auto first = std::ranges::find_if(
        roster.machines, [&](const Entry& entry) { return entry.seated && !is_done(roster.keys, entry.id); });
    return first != roster.machines.end() && first->id == id;
}

bool is_done(const KeyChange& change, const std::string& id) {
    return std::ranges::count(change.done, id) > 0;
}

void finish_key_step(Roster& roster, const KeyChange& seen, const std::string& id) {
    KeyChange& change = roster.keys;
    if (change.step < KeyStep::trust || change.step != seen.step || change.next != seen.next) return;
    if (!is_done(change, id)) change.done.push_back(id);
    if (!awaited_by_key_step(roster).empty()) return;
    // Until now, whoever had the old keys could create a token.
    if (change.step == KeyStep::revoke) roster.tokens.clear();
    begin_next_step(change);
}

Names awaited_by_key_step(const Roster& roster) {
    Names names;
    for (const Entry& entry : roster.machines)
        if (entry.joined && !is_done(roster.keys, entry.id)) names.insert(entry.name);
    return names;
}

std::string key_change_progress(const Roster& roster, const States& states) {
    if (std::string obstacle = key_change_obstacle(roster, states); !obstacle.empty()) return obstacle;
    if (roster.keys.step == KeyStep::due) return "waiting for " + roster.machines.front().name;
    const Names awaited = awaited_by_key_step(roster);
    return "waiting for " + join({awaited.begin(), awaited.end()}, ", ") +
           (roster.keys.step == KeyStep::passwords ? " to stop accepting the old passwords" : "");
}

std::string fingerprint_of(const ClusterKeys& keys) {
    return fingerprint_of(keys.ca);
}

void follow_key_change(Identity& identity, const KeyChange& change) {
    if (!identity.spare) return;
    if (fingerprint_of(*identity.spare) == change.in_force) std::swap(identity.cluster, *identity.spare);
    if (change.step == KeyStep::revoke && fingerprint_of(identity.cluster) == change.in_force)
        identity.spare.reset();
}

Result<std::string> sealing_key(const Identity& identity, const Roster& roster) {
    const std::string& wanted = roster.keys.in_force;
    if (wanted.empty() || wanted == fingerprint_of(identity.cluster)) return identity.cluster.roster_key;
    if (identity.spare && wanted == fingerprint_of(*identity.spare)) return identity.spare->roster_key;
    return fail("this machine lacks the cluster's current keys");
}

std::string proof_of_removal(const Inquiry& inquiry, const std::string& roster_key) {
    return derived_password(roster_key, "pgherd removed " + inquiry.id + " at " + inquiry.address);
}

Standing standing_of(const Inquiry& inquiry, const Roster& roster, const ClusterKeys& keys) {
    const Entry* entry = roster.with_id(inquiry.id);
    if ((entry && entry->address == inquiry.address) || !keys.former.contains(inquiry.keys)) return {};
    return {proof_of_removal(inquiry, keys.former.at(inquiry.keys))};
}

}  // namespace pgherd::machine
