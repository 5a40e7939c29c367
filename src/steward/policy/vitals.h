// What the steward reads from its PostgreSQL to foresee an outage, and the checks that judge it.
//
// The facts arrive as JSON from two queries: one about the server, and one in each database of a primary.
// Names in them are already quoted for SQL. Figures in the findings are rounded, so that their texts change
// rarely.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "lib/json/codec.h"
#include "steward/policy/finding.h"

namespace pgherd::care {

// Keeps VACUUM from freezing and removing rows.
struct HorizonHolder {
    std::string kind;          // "slot", "prepared", "session" or "standby"
    std::string name;          // of the slot or the standby, the GID, or the process ID
    std::int64_t age = 0;      // in transactions
    std::int64_t seconds = 0;  // of a prepared transaction
};

struct OldestDatabase {
    std::string name;
    std::int64_t age = 0;
};

struct RetainingSlot {
    std::string name;
    bool active = false;
    std::string wal_status;
    std::int64_t retained = 0;  // bytes
};

struct ArchiverVitals {
    std::string failed_file;   // empty unless the latest attempt has failed
    std::int64_t stalled = 0;  // seconds for which WAL has been waiting, and none was archived
};

struct ServerVitals {
    bool standby = false;
    std::string started;
    std::string next_xid;
    std::int64_t rows_written = 0;  // in all databases; it lags by some seconds
    // Epoch seconds of the latest promotion, crash or initdb. Autovacuum's counters miss earlier changes.
    std::int64_t counters_since = 0;
    std::map<std::string, std::string> settings;

    OldestDatabase xid;
    OldestDatabase multixact;
    std::int64_t multixact_member_files = 0;
    std::vector<HorizonHolder> holders;  // the oldest first

    std::string synchronous_commit;  // as the configuration files set it, without ALTER SYSTEM
    std::map<std::string, std::string> synchronous_commit_of;  // by "role x", "database y" and so on

    std::int64_t connections = 0;
    std::int64_t connection_limit = 0;  // for ordinary users
    std::vector<std::string> invalid_databases;
    std::vector<RetainingSlot> slots;
    ArchiverVitals archiver;

    std::int64_t checksum_failures = 0;
    std::int64_t last_checksum_failure = 0;  // epoch seconds

    bool is(const std::string& setting, const std::string& value) const;
};

// Something that can be used up: a sequence, the range of a column, the OIDs of a TOAST table, a table's
// size.
struct Exhaustible {
    std::string kind;  // "sequence", "column", "toast" or "table"
    std::string name;
    int percent = 0;  // used, rounded down
};

struct DatabaseVitals {
    std::string name;
    std::string unknown;  // why it could not be checked
    std::string oldest_table;
    bool oldest_is_temporary = false;
    std::int64_t unlogged_tables = 0;
    std::vector<Exhaustible> exhaustibles;
};

// What the cluster's configuration and its members say about replication.
struct ReplicationVitals {
    bool has_standbys = false;  // or is meant to
    bool synchronous = false;
    bool strict = false;
    bool has_synchronous_standby = false;
};

void fields(Codec& codec, HorizonHolder& holder);
void fields(Codec& codec, OldestDatabase& database);
void fields(Codec& codec, RetainingSlot& slot);
void fields(Codec& codec, ArchiverVitals& archiver);
void fields(Codec& codec, ServerVitals& server);
void fields(Codec& codec, Exhaustible& exhaustible);
void fields(Codec& codec, DatabaseVitals& database);

// The queries leave out what is used less than this.
inline constexpr int kExhaustionWarningPercent = 75;

Finding judge_wraparound(const ServerVitals& server, const std::vector<DatabaseVitals>& databases);
Finding judge_durability(const ServerVitals& server, const std::vector<DatabaseVitals>& databases,
                         const ReplicationVitals& replication);
Finding judge_capacity(const ServerVitals& server, const std::vector<DatabaseVitals>& databases);
// `own_archive`: pgherd does the archiving, and the check `backup` reports on it.
Finding judge_wal_retention(const ServerVitals& server, bool own_archive);

}  // namespace pgherd::care
