// What is known of the local PostgreSQL instance. Absent values mean "could not be learned", never a default.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster.h"
#include "cluster/model/member.h"
#include "cluster/model/slot_state.h"
#include "cluster/model/troubles.h"
#include "cluster/model/upgrade.h"
#include "lib/base/lsn.h"
#include "lib/base/strong.h"
#include "lib/base/time.h"

namespace pgherd {

enum class DataDirectory {
    absent,      // does not exist, or is empty: may be filled
    valid,       // holds an instance: PG_VERSION and a readable pg_control
    incomplete,  // an initdb or a clone of ours was interrupted (its journal file is there): may be cleared
    foreign,     // not empty, and not an instance: never touched
    // It could not be read: no descriptors or memory left, permissions, I/O errors. It may be anything, so it
    // is never touched, and a server that runs in it is left alone.
    unreadable,
};

// pg_controldata's "Database cluster state".
enum class ControlState {
    starting_up,
    shut_down,
    shut_down_in_recovery,
    shutting_down,
    in_crash_recovery,
    in_archive_recovery,
    in_production
};

struct ControlData {
    SystemId system_id;
    ControlState state = ControlState::shut_down;
    Timeline timeline;  // of the latest checkpoint
    Lsn checkpoint;     // location of the latest checkpoint record
    Lsn redo;           // where a crash recovery begins
    // After a crash: the bytes of WAL from there on, without the empty rests of files, counted up to 64 MB.
    std::uint64_t to_recover = 0;
    Lsn min_recovery_end;  // 0/0 when none
    Timeline min_recovery_timeline;
    std::uint32_t next_transaction = 0;  // at the latest checkpoint, without its epoch
    bool checksums = false;
    bool wal_log_hints = false;
    std::map<std::string, std::string> limits;  // max_connections, … that a standby must not go below
    bool clean_shutdown() const {
        return state == ControlState::shut_down || state == ControlState::shut_down_in_recovery;
    }
};

enum class Postmaster {
    stopped,
    starting,  // process exists, refuses connections
    running,   // accepts connections
    stopping,
};

// What a client gets that connects to a running server now.
enum class Logins {
    accepted,
    used_up,     // all connections are in use
    refused,     // it recovers from a crash, or stops
    unanswered,  // the postmaster hangs; open sessions may still work
};

// Why a standby does not replay the WAL that it has.
enum class ReplayObstacle {
    readers,          // a query conflicts with the next record
    paused,           // by pg_wal_replay_pause()
    low_limits,       // max_connections or the like is lower than on the primary
    delay,            // recovery_min_apply_delay, which is intended
    restore_command,  // it hangs
    unknown,
};

struct ReplicationRow {  // pg_stat_replication
    std::string usename;
    std::string application_name;
    std::string client_addr;
    std::string state;       // "streaming", "catchup", …
    std::string sync_state;  // "async", "sync", "quorum", "potential"
    int sync_priority = 0;
    Lsn write_lsn;
    Lsn flush_lsn;
    Lsn replay_lsn;

    bool streams() const { return state == "streaming"; }
};

struct ReceiverState {  // pg_stat_wal_receiver
    bool streaming = false;
    std::string sender_host;
    std::uint16_t sender_port = 0;
    Timeline timeline;
    Lsn latest_end;  // the sender's position, as last heard
};

struct PostgresState {
    DataDirectory data = DataDirectory::absent;
    std::optional<ControlData> control;  // of a stopped instance, or when last read
    Postmaster postmaster = Postmaster::stopped;
    // This member's bootstrap made it, and its cluster is not known to be in the store yet.
    bool unregistered = false;
    bool half_rewound = false;  // `incomplete` by a rewind: it held an instance before
    // A major upgrade has made something beside the data directory, …
    bool has_upgrade_files = false;
    std::optional<UpgradedData> upgraded;  // … which is a complete instance
    bool statistics_pending = false;  // planner statistics lie there, and the step `statistics` has not ended
    bool crashed = false;             // it ended without being told to
    bool ours = false;                // the guard is its parent (false for an adopted one)
    // One of the primary's processes has crashed, for which a statement may be to blame. The postmaster then
    // recovers by itself and counts as running meanwhile, or it exits.
    bool process_crashed = false;
    // It is stopping and can write nothing any more: its shutdown checkpoint is written, or all of its
    // processes are killed. To free their memory, or to archive, may still take them long.
    bool writes_ended = false;
    // When it last served as the primary, no setting let commits do without the synchronous standbys.
    bool all_commits_wait = false;
    // Bytes that are left on the volume of the data or of the WAL, whichever has less. Absent: unknown.
    std::optional<std::uint64_t> room;
    Logins logins = Logins::accepted;
    Troubles troubles;
    // Which commits a recent rewind has discarded, and where their WAL is, as sentences. Empty: none.
    std::string discarded_wal;
    // From here on: answers of the running server; absent when it does not answer.
    std::optional<bool> in_recovery;
    Timeline timeline;
    Lsn position;                // primary: flushed; standby: max(received, replayed)
    WalPosition checkpoint;      // primary: where its latest checkpoint or restartpoint began
    bool flush_awaited = false;  // primary: a session waits until its WAL is on disk
    Lsn received;
    Lsn replayed;
    // A standby that was started a moment ago still replays the WAL that it has. Its position is too low
    // until then: the rest may hold commits that it has confirmed.
    bool reads_own_wal = false;
    std::optional<WallTime> replayed_timestamp;
    bool replay_paused = false;
    std::optional<std::string> apply_delay;  // recovery_min_apply_delay: "0", "1h"
    // A standby has more WAL than it has replayed, and replay has stood still for two seconds or more.
    std::optional<ReplayObstacle> replay_held;
    bool in_archive_recovery = false;
    std::optional<ReceiverState> receiver;
    std::vector<ReplicationRow> replication;
    std::vector<SlotState> slots;
    // Unknown on a standby, and on a new primary until it has checked the slots of the former primary.
    std::optional<BrokenSlots> broken_slots;
    std::string synchronous_standby_names;
    int server_version = 0;  // 150020
    std::optional<bool> offers_tls;
    bool settings_read = true;  // since they were last changed here; `pending_restart` may be older otherwise
    std::optional<SystemId> system_id;
    std::optional<WallTime> postmaster_start_time;
    // When the postmaster has started its other processes. It does so anew after one of them has crashed.
    std::optional<WallTime> sessions_since;
    std::map<std::string, PendingRestartReason> pending_restart;
    // The limits in `pending_restart` that a standby cannot lower until it has replayed the primary's change.
    std::vector<std::string> awaited_limits;
    // What users have set and PostgreSQL runs without, by name, and why.
    std::map<std::string, std::string> not_in_force;
    std::map<std::string, std::string> altered;  // by ALTER SYSTEM, which wins over the configuration
    bool standby_configured = false;             // standby.signal present
    std::string primary_conninfo;                // as configured, without the password
    std::string primary_slot_name;
    std::vector<HistoryLine>
        timeline_history;      // of the current timeline, oldest first (pg_wal/<tli>.history)
    Timeline newest_timeline;  // the highest that has a history file here, also of other histories; 0 = none

    bool running() const { return postmaster == Postmaster::running; }
    bool primary() const { return running() && in_recovery == false; }
    bool standby() const { return running() && in_recovery == true; }
    bool writes_no_more() const { return postmaster == Postmaster::stopped || writes_ended; }
    bool streaming() const { return receiver && receiver->streaming; }
};

}  // namespace pgherd
