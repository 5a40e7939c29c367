// The roster: which machines belong to a cluster, which of them run etcd, and the secrets that they share.
//
// It is one encrypted record in etcd, changed by compare-and-swap. Each machine also has a copy on its disk,
// so that it can start without etcd and refill an empty one. Of two copies, the higher version wins.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/time.h"
#include "lib/json/codec.h"

namespace pgherd::machine {

struct Entry {
    std::string id;  // random, to tell a machine from its replacement
    std::string name;
    std::string address;
    bool witness = false;
    bool joined = false;                  // its service has run. Until then nothing depends on it
    bool seated = false;                  // it should be a voter in etcd
    std::vector<std::string> host_names;  // additional names for its certificate
    bool operator==(const Entry&) const = default;
};

struct Version {
    std::int64_t epoch = 0;  // identifies the etcd cluster; each recovery starts a higher one
    std::int64_t serial = 0;
    auto operator<=>(const Version&) const = default;
};

// A copy of a file that the cluster spec names.
struct SharedFile {
    std::string source;          // the path in the spec
    std::string content;         // in base64
    bool encrypts = false;       // old backups may need it, so it is never dropped
    std::int64_t published = 0;  // seconds since 1970
    bool operator==(const SharedFile&) const = default;
};

// The CA that clients trust, with the lifetimes of the cluster spec in seconds.
struct ClusterCa {
    std::string certificates;
    std::string keys;
    std::int64_t lifetime = 0;
    std::int64_t ca_lifetime = 0;
    // The key of a CA in `certificates` that signs nothing until the administrator retires the others.
    std::string successor_key;
    bool operator==(const ClusterCa&) const = default;
};

// The progress of a change of the keys. key_change.h describes the steps.
enum class KeyStep : std::uint8_t { none, due, trust, use, revoke, passwords };
std::string_view to_string(KeyStep step);

struct KeyChange {
    KeyStep step = KeyStep::none;
    bool again = false;             // another change must follow this one
    std::string in_force;           // the fingerprint of the keys in use; empty = those of `init`
    std::string next;               // that of the keys which this change introduces
    std::vector<std::string> done;  // the ids of the machines that have carried out the step
    std::map<std::string, std::string> passwords;  // the new ones, by the names of their files
    std::map<std::string, std::string> holders;    // removed machines with valid keys: names by addresses
    bool operator==(const KeyChange&) const = default;
};

// New addresses, by the names of their machines.
using Moves = std::map<std::string, std::string>;

struct Roster {
    Version version;
    bool own_etcd = false;
    std::string founder;  // the id of the machine that has yet to start this epoch's etcd
    std::vector<Entry> machines;
    std::vector<std::string> removed;            // the names of recently removed members
    std::map<std::string, std::int64_t> tokens;  // from a secret's hash to its expiry, in seconds since 1970
    std::map<std::string, SharedFile> files;     // by their names in kSharedFilesDir
    ClusterCa ca;
    KeyChange keys;
    bool operator==(const Roster&) const = default;

    // Null if there is none.
    const Entry* with_id(const std::string& id) const;
    const Entry* named(const std::string& name) const;
    const Entry* at(const std::string& address) const;
    // The joined machines that run PostgreSQL.
    std::vector<Entry> members() const;
};

void fields(Codec& codec, Entry& entry);
void fields(Codec& codec, Version& version);
void fields(Codec& codec, SharedFile& file);
void fields(Codec& codec, ClusterCa& ca);
void fields(Codec& codec, KeyChange& change);
void fields(Codec& codec, Roster& roster);

using Names = std::set<std::string>;

std::int64_t unix_seconds(WallTime time);
Status check_machine_name(const std::string& name);

// Adds a machine that has not joined yet. It replaces an unfinished attempt from the same address.
Status admit(Roster& roster, Entry entry);
// These two also reassign the seats: one, or three as soon as there are three machines, because two voters
// tolerate no more failures than one. Witnesses come first, and `unreachable` machines last.
void mark_joined(Roster& roster, const std::string& id, const Names& unreachable);
void remove_machine(Roster& roster, const std::string& name, const Names& unreachable);
// The roster of a new etcd cluster, which `founder` starts without the `lost` machines.
Roster recovered(Roster roster, const std::string& founder, const Names& lost, WallTime now);

Roster with_moves(Roster roster, const Moves& moves);
// Refuses unknown names, and a result in which two machines have the same address.
Status check_moves(const Roster& roster, const Moves& moves);
// Records the move of the machine `name`, and of those whose addresses it has taken over.
void record_move(Roster& roster, const std::string& name, const Moves& moves);

// The dynamic configuration with the roster's `members` and `removed_members`.
JsonObject with_membership(JsonObject config, const Roster& roster);

}  // namespace pgherd::machine
