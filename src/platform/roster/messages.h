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

// The same on all machines, for the life of the cluster.
struct ClusterKeys {
    std::string scope;
    std::string roster_key;
    std::string ca;  // the internal CA, for etcd and the machine services
    std::string ca_key;
};

struct Identity {
    Entry self;
    ClusterKeys cluster;
    bool adopted = false;               // `init` was run with --adopt
    std::string adopts;                 // the data directory of an unfinished adoption
    std::vector<std::string> networks;  // for that adoption
};

// GET /hello, which anybody may ask.
struct Hello {
    std::string ca;
    std::int64_t time = 0;  // seconds since 1970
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
};

// GET /state.
struct State {
    std::string id;
    Version version;
    bool votes = false;     // its etcd is a voter, and has just served a linearizable read
    std::string trouble;    // why its latest pass failed
    bool settled = false;   // etcd's voters are those of the roster
    bool outdated = false;  // it is a witness, and one of its processes runs a replaced binary
    std::int64_t time = 0;  // seconds since 1970
};
// By name. An unreachable machine has an error.
using States = std::map<std::string, Result<State>>;
Names unreachable_in(const States& states);
const State* state_of(const States& states, const std::string& name);

void fields(Codec& codec, ClusterKeys& keys);
void fields(Codec& codec, Identity& identity);
void fields(Codec& codec, Hello& hello);
void fields(Codec& codec, Application& application);
void fields(Codec& codec, Requirements& requirements);
void fields(Codec& codec, Admission& admission);
void fields(Codec& codec, State& state);

}  // namespace pgherd::machine
