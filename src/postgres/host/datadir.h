// The files of a data directory: what it holds, its journal, its lock file, its timelines.
//
// The journal is a file beside the data directory, `<data_dir>.pgherd`. It exists while pgherd fills or
// rewinds the directory. If it is there and nothing runs, the directory is half done. pgherd clears only such
// a directory.
//
// Something that cannot be read, for example because no descriptors are left, is an error or `unreadable`. It
// never counts as absent, so nothing is removed for it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "cluster/model/postgres_state.h"
#include "lib/base/result.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

// Fails if the directory cannot be looked at.
Result<DataDirectory> examine(const std::string& data_dir);
// The same, with `unreadable` instead of an error.
DataDirectory inspect(const std::string& data_dir);
// The major version in PG_VERSION; nothing if there is no such file.
Result<std::optional<int>> data_version(const std::string& data_dir);

// Whether backup_label exists. A base backup or a rewind leaves it there until recovery begins.
Result<bool> starts_from_backup(const std::string& data_dir);

std::string journal_path(const std::string& data_dir);
// `tablespaces` are directories elsewhere that are empty now and that the operation fills.
Status write_journal(const Identity& identity, const std::string& data_dir, const std::string& operation,
                     const std::vector<std::string>& tablespaces = {});
Status clear_journal(const std::string& data_dir);
// The operation that was interrupted, as given to write_journal(). Empty if there is no journal.
Result<std::string> interrupted_operation(const std::string& data_dir);

// This file beside the data directory exists from the end of a bootstrap until the store knows the new
// cluster.
std::string unregistered_path(const std::string& data_dir);

// Where the steward leaves a restored instance that is to take the place of the data directory.
std::string restored_path(const std::string& data_dir);
// After the exchange the data from before is there. Moves it to a place of its own, which only an operator
// removes, and gives that place.
Result<std::string> keep_former_data(const std::string& data_dir);
// The newest of these places.
std::string newest_former_data(const std::string& data_dir);
// A file in an instance that was restored and has not taken over yet. What is found at restored_path()
// without it is the former data, and is never removed.
std::string restored_mark(const std::string& directory);
// Exchanges the two directories in one step.
Status exchange_directories(const std::string& one, const std::string& other);

// Holds the superuser's password while initdb runs.
std::string secret_path(const std::string& data_dir);

// Removes the content of an incomplete directory and of the tablespaces in its journal. The directory itself
// stays.
Status clear_incomplete(const std::string& data_dir);
// Renames the directory to <data_dir>.failed, in place of an older one (old_copies.h), and does the same with
// its tablespaces. Clears the journal and the mark of an unregistered cluster.
//
// An interrupted clone is removed instead: the older directory may hold the data that it was to replace. An
// incomplete directory on a mount point is removed, too, as it cannot be renamed.
Status move_aside(const std::string& data_dir);

// postmaster.pid
struct LockFile {
    pid_t pid = 0;
    std::string data_dir;
    std::string status;  // "starting", "stopping", "ready", "standby"; empty when not written yet
};
Result<std::optional<LockFile>> read_lock_file(const std::string& data_dir);
// The process of the lock file, if it lives and works in this data directory.
Result<std::optional<pid_t>> running_postmaster(const std::string& data_dir);
// The same for a server in single-user mode, which an administrator or pg_rewind has started.
Result<std::optional<pid_t>> running_single_user(const std::string& data_dir);
// Fails unless it is certain that no postmaster works in this data directory.
Status check_stopped(const std::string& data_dir);
// Removes lock files that a former server of this directory has left here and beside its sockets. PostgreSQL
// would refuse to start if their process number belongs to another program by now (after a reboot, or in a
// new container on old volumes), or if one is damaged.
Status remove_stale_locks(const std::string& data_dir, const std::vector<std::string>& socket_dirs,
                          std::uint16_t port);

std::string history_path(const std::string& data_dir, Timeline timeline);
// Appends to the history of the newest timeline of a stopped instance, which nobody has copied yet.
Status add_to_history(const Identity& identity, const std::string& data_dir, std::string_view comment);
// The highest timeline that has a history file; 0 if there is none.
Result<Timeline> newest_timeline(const std::string& data_dir);

// A promotion takes the first timeline without a history file. This makes empty history files for the numbers
// between `current` and `wanted`, so that the promotion passes over them. PostgreSQL never follows such a
// timeline, as it is nobody's ancestor.
Status pass_over_timelines(const Identity& identity, const std::string& data_dir, Timeline current,
                           Timeline wanted);
// Removes these files if the promotion did not happen. PostgreSQL would not start, as nothing leads to its
// newest timeline.
Status remove_dangling_timelines(const std::string& data_dir);

// What is in pg_wal. Empty when there is no such directory.
Result<std::vector<std::string>> names_in_wal(const std::string& data_dir);

// Empty when there is no such file.
Result<std::vector<HistoryLine>> read_history(const std::string& data_dir, Timeline timeline);

}  // namespace pgherd::postgres
