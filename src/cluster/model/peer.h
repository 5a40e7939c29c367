// What members tell one another over their REST API (Patroni's `GET /patroni` and `POST /failsafe`).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/model/member.h"
#include "cluster/model/recollection.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"

namespace pgherd {

// Names a member in questions and answers: its address may belong to another member by now, or to another
// cluster.
struct PeerIdentity {
    MemberName name;
    std::string scope;   // the cluster's name
    SystemId system_id;  // … and which one of that name

    // False when both know a part and it differs. Old versions of Patroni do not tell their name.
    bool may_be(const PeerIdentity& other) const;
    bool operator==(const PeerIdentity&) const = default;
};
// `"c3" of the cluster "demo" (system id 7123)`
std::string to_string(const PeerIdentity& identity);

// Which agent answers at an address.
struct PeerAgent {
    PeerIdentity member;
    std::string id;  // see Member::agent_id
};

// What GET /patroni says. The status code does not matter, the body does.
struct PeerStatus {
    PeerIdentity from;
    MemberState state = MemberState::stopped;
    Role role = Role::uninitialized;
    bool in_recovery = true;  // false: it runs as a primary
    // Standby: max(received, replayed). Timeline 0: it did not say. LSN 0: it still reads the WAL that it
    // has.
    WalPosition position;
    Lsn replayed;                 // of a standby; 0: it did not say
    bool replay_held = false;     // its replay stands still, and not by intention
    bool lacks_slots = false;     // it has no usable copy of a permanent logical slot
    bool wal_unverified = false;  // it has not caught up with a primary since it was started
    bool nofailover = false;
    int failover_priority = 1;
    bool watchdog_failed = false;
    bool failsafe_bound = false;   // it has confirmed a leader that lost the store, and that still counts
    bool failsafe_unsure = false;  // it was started so recently that it may have, and not know
    std::optional<std::uint64_t> room;  // bytes that are left for its data and WAL; Patroni does not say it
    // These are revisions of the leader record; 0: it does not say so.
    Revision settled;  // it has led for ttl, is the primary, and relies on no failsafe confirmation
    Revision misses;   // it hears nothing from the agent of this leader
    Revision left;     // it gets no WAL any more from those who led before this leader
    bool pause = false;
    std::optional<std::int64_t> era;  // see Member; the revisions above are of this era
    Recollection recalls;
};

// POST /failsafe of a leader that has lost the store.
struct FailsafeMessage {
    MemberName name;
    std::string conn_url;
    std::string api_url;
    std::map<std::string, Lsn> slots;
    // Not in Patroni's message:
    Duration ttl{};       // for how long a confirmation is to bind; 0: it does not say
    Revision leadership;  // of its leader record
    PeerIdentity to;
};
struct FailsafeAnswer {
    Lsn position;  // 0: it does not say
    // Not in Patroni's answer, which is "Accepted" whoever gives it:
    bool voted = false;  // a candidate may count on this member already
    PeerIdentity from;
};

}  // namespace pgherd
