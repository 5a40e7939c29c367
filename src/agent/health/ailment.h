// Why clients do not get what they should from a member whose PostgreSQL runs.
//
// Patroni's states end at "running". An agent that knows more says so in its record, under the key `ailment`,
// so that every other member and every tool knows it too. Members of Patroni and of earlier releases never
// have one.
#pragma once

#include <string>
#include <string_view>

#include "cluster/api/member_status.h"
#include "cluster/model/member.h"

namespace pgherd::health {

enum class Ailment {
    none,
    hangs,           // no login or query gets an answer
    refuses_logins,  // it recovers from a crash, or stops
    not_promoted,
    connections_used_up,
    commits_wait,  // for synchronous standbys
    read_only,     // by default_transaction_read_only
    replay_blocked,
    replay_paused,
    replay_limits,
    replay_restore_command,
    replay_stalled,
    diverged,  // it keeps commits that the leader lacks
    other,     // a later release has named it
};

// The names that records and the REST API use. That of `none` is empty.
std::string_view to_string(Ailment ailment);
Ailment parse_ailment(std::string_view name);

// A sentence on what is wrong, and one on what to do. Empty for `none`.
std::string describe(Ailment ailment, const MemberName& member);
std::string_view remedy(Ailment ailment);

bool stops_replay(Ailment ailment);
// A load balancer should send no clients there. A server whose connections are used up keeps its place: it
// serves those that it has, and the next free connection is as good as any.
bool turns_clients_away(Ailment ailment);

Ailment ailment_in(const Member& record);
Ailment ailment_in(const api::MemberStatus& status);
void note_ailment(Member& record, Ailment ailment);

}  // namespace pgherd::health
