// A major upgrade of PostgreSQL as the members share it: the record `upgrade`, and what each member reports.
//
// docs/internals/ha.md, "A major upgrade", explains the phases and what an interruption of each leads to.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/lsn.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"

namespace pgherd {

// In their order. The last three are ends.
enum class UpgradePhase : std::uint8_t {
    rehearse,     // the cluster serves, and each member tries the new version beside its data
    stop,         // the poolers hold their clients, and the primary stops
    convert,      // pg_upgrade runs on the leader, and the standbys stop at its last checkpoint
    copy,         // the standbys fetch the new catalogs, and link their own tables
    switch_over,  // the leader starts the new version; the standbys still have the former one
    open,         // there is no way back; the standbys start the new version
    done,
    checked,  // only the rehearsal was asked for, and it has passed
    failed,   // the cluster goes on with the former version
};
std::string_view to_string(UpgradePhase phase);
std::optional<UpgradePhase> parse_upgrade_phase(std::string_view text);

struct UpgradeRecord {
    WallTime began;  // names this attempt
    UpgradePhase phase = UpgradePhase::rehearse;
    int from = 0;  // major versions
    int to = 0;
    std::string bin_dir;  // of the new version; empty: each member looks for it
    bool check_only = false;
    MemberName leader;
    std::vector<MemberName> standbys;
    std::string secret;  // for the leader's new catalogs, which have the hashes of passwords
    Lsn checkpoint;      // from `convert` on: the last one of the former primary
    SystemId system_id;  // from `copy` on: of the upgraded data
    // Those that the cluster had before its upgrades. Each attempt takes them over from the one before.
    std::vector<SystemId> former_system_ids;
    // Why it has failed. In `done`: what was amiss at the end. Otherwise: the remarks of the rehearsal.
    std::string why;
    Revision modified;

    bool was_upgraded_from(SystemId id) const { return std::ranges::count(former_system_ids, id) > 0; }
    bool under_way() const { return phase < UpgradePhase::done; }
    // No member follows the ordinary rules, so none takes over.
    bool holds() const { return under_way() && phase != UpgradePhase::rehearse; }
};

// Where it stands, in whole sentences.
std::string describe(const UpgradeRecord& upgrade);

// What a member says in its own record while an upgrade is under way.
struct UpgradeReport {
    enum class State : std::uint8_t { rehearsing, rehearsed, ready, failed };
    WallTime began;
    State state = State::rehearsing;
    std::string why;  // it has failed; in `rehearsed`: the remarks of the rehearsal
};

// What a member does to its files.
enum class UpgradeStep : std::uint8_t {
    rehearse,    // beside a running server
    convert,     // makes the upgraded data beside that of a stopped primary
    copy,        // the same for a stopped standby, from the leader's
    exchange,    // the data and what lies beside it change places
    statistics,  // gives the new primary the planner statistics that pg_upgrade has left out
    abandon,     // moves data aside that has missed an upgrade
    discard,     // ends what is under way, and removes all that lies beside the data
};

// The data directory and a second one beside it share their tables. One of the two is upgraded.
struct UpgradedData {
    SystemId system_id;
    SystemId former_system_id;
    // No server has run on the upgraded data, so the tables are still those of the former version.
    bool unused = true;
};

}  // namespace pgherd
