#include "platform/machine/key_changer.h"

#include "platform/machine/certificates.h"
#include "platform/machine/own_passwords.h"
#include "platform/roster/key_change.h"

namespace pgherd::machine {
namespace {

// Whoever ends the step `revoke` adds the secrets that had to wait for it.
Status add_new_secrets(Roster& roster, const std::string& scope, bool follows_remote) {
    if (roster.keys.step != KeyStep::passwords || !roster.keys.passwords.empty()) return {};
    PGHERD_TRY(roster.keys.passwords, make_own_passwords(follows_remote));
    return add_successor_ca(roster.ca, scope);
}

}  // namespace

Status KeyChanger::write_files() {
    Identity identity = home_.identity;
    follow_key_change(identity, home_.roster.keys);
    PGHERD_CHECK(replace_identity(home_, std::move(identity)));
    PGHERD_TRY(const bool rewritten, tend_internal_certificate(home_.identity));
    if (rewritten) rewritten_.notify();
    return {};
}

Status KeyChanger::receive(const ClusterKeys& keys) {
    const KeyChange& change = home_.roster.keys;
    if (change.step != KeyStep::trust || change.next != fingerprint_of(keys))
        return fail(ErrorCode::conflict, "this machine does not expect these keys");
    if (has_keys(change.next)) return {};
    Identity identity = home_.identity;
    identity.spare = keys;
    return replace_identity(home_, std::move(identity));
}

Async<Registry::Change> KeyChanger::take_step(States states, bool follows_remote) {
    const KeyChange seen = home_.roster.keys;
    const Entry self = home_.identity.self;
    if (seen.step == KeyStep::none || !home_.roster.with_id(self.id)) co_return Registry::Change();
    const bool is_first = home_.roster.machines.front().id == self.id;
    if (seen.step == KeyStep::due || (seen.step == KeyStep::trust && !has_keys(seen.next))) {
        if (is_first && key_change_obstacle(home_.roster, states).empty()) co_return begin();
        co_return Registry::Change();
    }
    PGHERD_CO_CHECK(write_files());
    if (is_first && seen.step == KeyStep::trust) PGHERD_CO_CHECK(co_await hand_out(states));
    if (home_.roster.keys != seen) co_return Registry::Change();
    if (!is_done(seen, self.id) && step_restarts_etcd(seen.step)) {
        PGHERD_CO_TRY(const bool restarted, co_await restart_etcd(states));
        if (!restarted) co_return Registry::Change();
    }
    if (!is_done(seen, self.id) && seen.step == KeyStep::passwords && !self.witness) {
        PGHERD_CO_TRY(const bool taken, co_await take_own_passwords(home_.roster, follows_remote));
        if (!taken) co_return Registry::Change();
    }
    co_return [seen, id = self.id, scope = home_.identity.cluster.scope, follows_remote](Roster& roster) {
        finish_key_step(roster, seen, id);
        return add_new_secrets(roster, scope, follows_remote);
    };
}

bool KeyChanger::has_keys(const std::string& fingerprint) const {
    const Identity& identity = home_.identity;
    return fingerprint_of(identity.cluster) == fingerprint ||
           (identity.spare && fingerprint_of(*identity.spare) == fingerprint);
}

// The keys are on this machine's disk before the roster announces them.
Result<Registry::Change> KeyChanger::begin() {
    Identity identity = home_.identity;
    PGHERD_TRY(identity.spare, make_cluster_keys(identity.cluster.scope));
    identity.spare->former = identity.cluster.former;
    identity.spare->former[fingerprint_of(identity.cluster)] = identity.cluster.roster_key;
    const std::string next = fingerprint_of(*identity.spare);
    PGHERD_CHECK(replace_identity(home_, std::move(identity)));
    log_.info("key-change", "created a new internal CA and roster key");
    return [next, checked = home_.roster.machines](Roster& roster) {
        if (roster.machines == checked && roster.keys.step <= KeyStep::trust)
            begin_key_change(roster.keys, next);
        return Status();
    };
}

// Only a machine that has just answered with its own id gets them, not a removed one at the same address.
Async<void> KeyChanger::hand_out(States states) {
    const Roster roster = home_.roster;
    const std::string keys = write_json(home_.identity.spare);
    Status outcome;
    for (const Entry& entry : roster.machines) {
        if (is_done(roster.keys, entry.id) || !state_of(states, entry.name)) continue;
        const auto taken = co_await peers_.call<State>(entry.address, "/keys", keys);
        // A machine refuses them until it has read the roster that announces them.
        if (!taken && taken.error().code != ErrorCode::denied)
            outcome =
                std::unexpected(with_context(taken.error(), "cannot hand the new keys to " + entry.name));
    }
    co_return outcome;
}

Async<bool> KeyChanger::restart_etcd(States states) {
    const Roster roster = home_.roster;
    const std::string id = home_.identity.self.id;
    if (!roster.with_id(id)->seated) co_return true;
    if (const auto step = std::pair(roster.keys.step, roster.keys.next); restarted_for_ != step) {
        if (!has_turn_to_restart(roster, id) || !key_change_obstacle(roster, states).empty()) co_return false;
        log_.info("key-change", "restarting etcd, so that it reads the CA certificates again");
        PGHERD_CO_CHECK(co_await etcd_.restart());
        restarted_for_ = step;
    }
    co_return co_await etcd_.votes();
}

}  // namespace pgherd::machine
