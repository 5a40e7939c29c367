// The body of GET /steward: how the duties of a member's steward are doing. The steward sends it to its
// agent with PUT /steward. docs/reference/rest-api.md describes each key.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/operation.h"

namespace pgherd::api {

// An entry that the agent adds when its steward has stopped reporting.
inline constexpr std::string_view kSilentSteward = "steward";

enum class DutyState : std::uint8_t { starting, well, failing };
std::string_view to_string(DutyState state);

struct Backup {
    std::string label;
    int repository = 0;
    std::optional<int> postgres;
    std::string type;
    std::string began;
    std::string ended;
    std::uint32_t timeline = 0;
    std::string lsn;
    std::int64_t size = 0;
    std::int64_t stored = 0;
    bool damaged = false;
};

struct RecoveryWindow {
    int postgres = 0;  // only for a version from before a major upgrade
    std::string begins;
    std::string ends;
};

struct ArchiveBacklog {
    std::int64_t waiting = 0;  // bytes
    std::int64_t behind = 0;   // seconds
};

// How other members reach this one's pgBackRest server.
struct BackupServer {
    std::uint16_t port = 0;
    std::string config;
    std::string data_dir;
    std::string socket_dir;
};

struct Verification {
    std::string backup;
    std::string at;
    std::int64_t restore_seconds = 0;
    bool good = false;
    std::string text;
};

// How long the duty warm_up may take.
inline constexpr std::chrono::seconds kLongestWarmUp{10};

struct DutyReport {
    std::string name;
    DutyState state = DutyState::starting;
    std::string text;
    std::string since;
    std::string mark;      // care_mark() of the configuration that this state is about
    bool warning = false;  // it is well, but an administrator should know of `text`
    std::string hint;      // the next step, if the duty knows a better one than the usual
    bool elsewhere = false;

    // Duties that run operations.
    std::string work;
    std::map<std::string, Operation> orders;
    std::optional<Operation> automatic;  // the running operation that nobody has ordered

    // backup
    std::optional<std::vector<Backup>> backups;
    std::optional<RecoveryWindow> window;
    std::vector<RecoveryWindow> former_windows;
    std::string newest_backup;
    std::optional<ArchiveBacklog> archive;
    std::optional<BackupServer> files;
    std::string copy;  // identifies the member's data directory; changes when the member is reinitialized
    std::optional<std::map<std::string, std::string>> upgrade_to;
    // verify
    std::optional<Verification> latest;
    // accounts
    std::optional<std::vector<std::string>> users;
    std::optional<std::map<std::string, std::string>> passwords;
    bool confirmed = false;  // with two sites: the database has no later accounts than the configuration
    // collations
    std::optional<std::size_t> databases;
    std::string script;
    // durability
    std::vector<std::string> unlogged;  // the databases that have unlogged tables
    // pooler
    std::optional<bool> prepared_statements;
    // pooler_login
    std::string login;  // the role that has the current password
    // warm_up: whether the successor's cache is still being loaded; absent unless a switchover is being
    // prepared
    std::optional<bool> warming;
    // import
    std::optional<ImportStatus> import;

    bool fails() const { return state == DutyState::failing; }
};

struct StewardReport {
    std::vector<DutyReport> duties;  // empty = no steward has reported

    // An empty report if the duty is not there.
    const DutyReport& duty(std::string_view name) const;
    // Those of all duties, with their ids and this member's name.
    std::vector<Operation> operations(const std::string& member) const;
    // The kinds of those that are open and forbid others.
    std::vector<std::string> exclusive_operations() const;
};

// The body of PUT /steward.
struct StewardUpdate {
    StewardReport report;
    std::string metrics;  // in Prometheus's text format
};

void fields(Codec& codec, Backup& backup);
void fields(Codec& codec, RecoveryWindow& window);
void fields(Codec& codec, ArchiveBacklog& backlog);
void fields(Codec& codec, BackupServer& server);
void fields(Codec& codec, Verification& verification);
void fields(Codec& codec, DutyReport& duty);
void fields(Codec& codec, StewardUpdate& update);
Json to_json(const StewardReport& report);
bool from_json(const Json& json, StewardReport& report);

}  // namespace pgherd::api
