// The steps by which the machines replace their keys, for example after one of them was removed.
//
// The roster names the current step, and each machine adds itself to `done` when it has carried that out. The
// next step begins when all have, so two machines are never more than one step apart, and neighbouring steps
// are compatible:
//
//     due        The first machine creates a new internal CA and a new roster key.
//     trust      It hands them to the others, which accept both the old and the new keys.
//     use        Each machine gets a certificate of the new CA, and the roster is encrypted with the new key.
//     revoke     Each machine stops accepting the old keys.
//     passwords  The roster is secret again, so it can carry new passwords and a new CA for the clients.
//
// The new keys travel over TLS from machine to machine, and never in the roster: whoever has the old keys can
// read that, even later, in etcd's history.
#pragma once

#include <string>

#include "platform/roster/messages.h"

namespace pgherd::machine {

// Asks for new keys, and revokes the tokens. If a change is under way, another one follows it.
void request_key_change(Roster& roster);
// Whether some machines may refuse the keys that a new machine would be given.
bool keys_are_in_transit(const KeyChange& change);

// Why that machine could not follow a change. Empty if it could.
std::string inability_to_change_keys(const std::string& name, const State& state);
// Why a change can neither begin nor restart an etcd now. Empty if it can.
std::string key_change_obstacle(const Roster& roster, const States& states);
// `next`: the fingerprint of the new keys.
void begin_key_change(KeyChange& change, const std::string& next);

// etcd reads its CA file only when it starts. The voters restart one after the other.
bool step_restarts_etcd(KeyStep step);
bool has_turn_to_restart(const Roster& roster, const std::string& id);

bool is_done(const KeyChange& change, const std::string& id);
// Records that this machine has carried out the step of `seen`, unless that step is over.
void finish_key_step(Roster& roster, const KeyChange& seen, const std::string& id);
// The names of the machines that have yet to carry out the current step.
Names awaited_by_key_step(const Roster& roster);
// What the change is waiting for, in words.
std::string key_change_progress(const Roster& roster, const States& states);

// Names the keys in tokens and in the roster.
std::string fingerprint_of(const ClusterKeys& keys);
// Switches to the new keys, and forgets the old ones, as far as the change has come.
void follow_key_change(Identity& identity, const KeyChange& change);
// The key with which this roster must be encrypted. An error if this machine lacks it.
Result<std::string> sealing_key(const Identity& identity, const Roster& roster);

// What tells a machine which still has `roster_key` that it was removed, or that a copy at another address
// has taken its place. It cannot verify the certificates of the new CA, but only the cluster can compute
// this.
std::string proof_of_removal(const Inquiry& inquiry, const std::string& roster_key);
// The answer of a machine with this roster and these keys.
Standing standing_of(const Inquiry& inquiry, const Roster& roster, const ClusterKeys& keys);

}  // namespace pgherd::machine
