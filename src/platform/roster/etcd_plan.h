// Brings etcd's membership in line with the roster's seats, one step at a time.
//
// There is no coordinator. A seated machine adds itself as a learner and promotes itself, so a machine that
// dies on the way never counts for the quorum. Any machine removes a member that has no seat. etcd itself
// serializes the changes, and refuses those that would cost its majority.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "platform/roster/messages.h"

namespace pgherd::machine {

struct EtcdMember {
    std::string id;
    std::string address;
    bool learner = false;
};
using EtcdMembers = std::vector<EtcdMember>;

const EtcdMember* member_at(const EtcdMembers& members, const std::string& address);
// Whether the members are exactly the seated machines, and all of them vote.
bool is_settled(const Roster& roster, const EtcdMembers& members);

// What a machine's disk holds for the etcd of the current epoch.
enum class EtcdData : std::uint8_t { none, configured, present };

struct EtcdStep {
    enum class Kind : std::uint8_t { none, add_self, promote, remove, discard_data };
    Kind kind = Kind::none;
    std::string member;  // the id, for `promote` and `remove`
    bool operator==(const EtcdStep&) const = default;
};
// `roster` must have been read after `members`, or a new member could appear to have no seat.
EtcdStep next_etcd_step(const Roster& roster, const Entry& self, const EtcdMembers& members, EtcdData data,
                        const Names& unreachable);

// The text of kEtcdHostsFile: the voters, with this machine first.
std::string voter_hosts(EtcdMembers members, const Entry& self);
// While etcd cannot tell who its voters are, the seated machines are worth a try as well.
std::string with_seated_hosts(std::string hosts, const Roster& roster);

}  // namespace pgherd::machine
