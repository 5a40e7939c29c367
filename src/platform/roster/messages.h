// What machines keep about themselves, and what they tell each other on kServicePort.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "platform/member/spec.h"
#include "platform/roster/roster.h"

namespace pgherd {

Json to_json(const Endpoint& endpoint);
bool from_json(const Json& json, Endpoint& endpoint);
void fields(Codec& codec, EtcdStore& store);

}  // namespace pgherd

namespace pgherd::machine {

// The same on all machines. key_change.h says how they are replaced.
struct ClusterKeys {
    std::string scope;
    std::string roster_key;
    std::string ca;  // the internal CA, for etcd and the machine services
    std::string ca_key;
    // The roster keys that these have replaced, by the fingerprints of their CAs. They grant nothing.
    std::map<std::string, std::string> former;
    bool operator==(const ClusterKeys&) const = default;
};

struct Identity {
    Entry self;
    ClusterKeys cluster;
    bool adopted = false;               // `init` was run with --adopt
    std::string adopts;                 // the data directory of an unfinished adoption
    std::vector<std::string> networks;  // for that adoption
    std::optional<ClusterKeys> spare;   // during a change of the keys: the next ones, and then the previous
    Moves moves;                        // from `machine set-address`, until etcd has been reached
    bool operator==(const Identity&) const = default;
};

// GET /hello, which anybody may ask.
struct Hello {
    std::string ca;
    std::int64_t time = 0;  // seconds since 1970
};

// The body of POST /standing, and the answer.
struct Inquiry {
    std::string id;
    std::string address;
    std::string keys;  // the fingerprint of those that the machine has
};
struct Standing {
    std::string removal;  // proof_of_removal(); empty = nothing is known of a removal
};

// The body of POST /requirements and POST /join.
struct Application {
    std::string secret;
    Entry machine;
};

// What a machine needs to run a member of this cluster.
struct Requirements {
    int postgres = 0;
    bool own_etcd = false;
    std::string etcd;  // its version: "3.4"
    std::string architecture;
    std::string libc;
    std::int64_t data_size = 0;  // bytes
    bool gateway = false;
    bool pooler = false;
    bool backups = false;
    bool monitoring = false;
    std::vector<std::string> locales;
    std::vector<std::string> libraries;  // preloaded ones
    std::vector<Endpoint> open_ports;    // that it must be able to reach
    std::vector<Endpoint> closed_ports;  // its own, which the member could not reach
};

// The answer to POST /join.
struct Admission {
    ClusterKeys cluster;
    Roster roster;
    EtcdStore etcd;
    std::map<std::string, std::string> files;  // passwords and the like, in base64, by their paths
    bool internal_backup_tls = false;          // the members' backup servers use the internal CA
    bool sandbox = false;  // the admitting member has one, so the cluster's commands work in it
};

// GET /state.
struct State {
    std::string id;
    Version version;
    bool votes = false;              // its etcd is a voter, and has just served a linearizable read
    std::string trouble;             // why its latest pass failed
    bool settled = false;            // etcd's voters are those of the roster
    bool outdated = false;           // it is a witness, and one of its processes runs a replaced binary
    std::int64_t time = 0;           // seconds since 1970
    std::string alarm;               // one that its etcd has raised, such as NOSPACE
    bool replaces_keys = false;      // its release can follow a change of the keys
    std::string unmanaged_password;  // the name of a password file that its agent does not use
    bool unconfined = false;         // its unit was set up without a sandbox
    std::map<std::string, std::string> broken_links;  // why it cannot use a voter's etcd, by the voter's name
};
// By name. An unreachable machine has an error.
using States = std::map<std::string, Result<State>>;
Names unreachable_in(const States& states);
const State* state_of(const States& states, const std::string& name);

void fields(Codec& codec, ClusterKeys& keys);
void fields(Codec& codec, Identity& identity);
void fields(Codec& codec, Hello& hello);
void fields(Codec& codec, Inquiry& inquiry);
void fields(Codec& codec, Standing& standing);
void fields(Codec& codec, Application& application);
void fields(Codec& codec, Requirements& requirements);
void fields(Codec& codec, Admission& admission);
void fields(Codec& codec, State& state);

}  // namespace pgherd::machine
