// Which WAL receivers are members.
//
// PostgreSQL knows a synchronous standby by its application name alone, and lets any receiver of that name
// confirm commits: pg_receivewal, a subscriber, the leader of a standby cluster. So with synchronous
// replication members connect as NAME@CLUSTER, which nobody else has by chance.
//
// Patroni and former releases connect under their plain names, and expect those. So a qualified name is used
// only between two members whose records both say `qualifies_names`.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "cluster/model/cluster.h"

namespace pgherd::syncrep {

// NAME@CLUSTER. What PostgreSQL would cut or replace in it is made up for by a hash.
std::string qualified_name(const MemberName& member, std::string_view cluster);

// The application names between this member and the others.
struct Naming {
    std::string cluster;  // empty: this member uses plain names only
    const std::map<MemberName, Member>* members = nullptr;

    bool qualifies_with(const MemberName& other) const;
    // Under which name `standby` connects to this member.
    std::string of(const MemberName& standby) const;
};

}  // namespace pgherd::syncrep
