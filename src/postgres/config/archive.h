// The archive of the WAL, as far as PostgreSQL has to do with it, where a steward looks after backups.
//
// A standby that lacks WAL asks the archive for it, but it gets an answer only while the steward permits
// that: PostgreSQL also asks at each promotion, and a repository that is away would delay every failover.
// What it has asked for in vain it writes down for the steward.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "cluster/model/agent_config.h"
#include "cluster/model/dynamic_config.h"
#include "postgres/config/rendering.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

// Sets archive_mode, archive_command and archive_timeout, if users have not set them themselves.
//
// Archiving is switched on from the start, as that takes a restart. Without a repository the command is
// kNoArchive, with which PostgreSQL keeps no WAL for it.
void add_archiving(const AgentConfig& agent, const DynamicConfig& dynamic, Parameters& parameters);
inline constexpr std::string_view kNoArchive = "/bin/true";
std::string push_command(const AgentConfig& agent);  // with a repository

// WAL is archived only while this file exists. The steward makes it when it has seen that the repositories
// are this cluster's. It is withdrawn at each start of PostgreSQL, because the files may be a copy by then,
// or another cluster may have taken the repositories over.
std::string archive_permit(const AgentConfig& agent);
Status withdraw_archive_permit(const AgentConfig& agent);

// A file that says when and where the WAL of a primary has ended before a major upgrade, as a seal
// (postgres/backups/catalog.h). Afterwards nothing else does.
std::string end_of_wal_note(const AgentConfig& agent, SystemId system);
// Where the WAL waits that a former primary has not archived (unarchived_wal.h). The WAL of a former cluster
// in this place must not reach the archive of the present one.
std::string unarchived_path(const std::string& data_dir, SystemId system);

// How pgBackRest is called here, as words of a shell command.
std::string pgbackrest_command(const AgentConfig& agent);
std::string pgbackrest_configuration(const AgentConfig& agent);  // the file; the steward writes it

// pgBackRest's options for getting the files of a backup, whose recovery pgherd sets up itself. With the type
// `none`, newer versions refuse a backup that does not lead to the latest timeline in the archive.
inline constexpr std::array<const char*, 2> kOnlyFiles{"--type=default", "--target-timeline=current"};
// Takes the recovery settings away that pgBackRest has written with these options.
Status remove_pgbackrest_recovery(const Identity& identity, const std::string& data_dir);

// The restore_command of standbys; empty if there is no steward.
std::string fetch_command(const AgentConfig& agent);
bool is_fetch_command(std::string_view restore_command);

// Files in the steward's directory. The first one exists as long as a standby may fetch WAL …
std::string fetch_permit(const std::string& directory);
// … and the second one has the name of the WAL file that it has asked for in vain last.
std::string missed_wal(const std::string& directory);

}  // namespace pgherd::postgres
