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
    bool operator==(const ClusterCa&) const = default;
};

struct Roster {
    Version version;
    bool own_etcd = false;
    std::string founder;  // the id of the machine that has yet to start this epoch's etcd
    std::vector<Entry> machines;
    std::vector<std::string> removed;            // the names of recently removed members
    std::map<std::string, std::int64_t> tokens;  // from a secret's hash to its expiry, in seconds since 1970
    std::map<std::string, SharedFile> files;     // by their names in kSharedFilesDir
    ClusterCa ca;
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

// The dynamic configuration with the roster's `members` and `removed_members`.
JsonObject with_membership(JsonObject config, const Roster& roster);

}  // namespace pgherd::machine
