// Tablespaces outside the data directory: the directories that `pg_tblspc` links to.
//
// A new copy fills them again, and pg_basebackup refuses those that are not empty. So what a former data
// directory has in them must go with it. This is one directory, PG_<major>_<catalog version>, which two
// instances cannot share. pgherd touches nothing else in a tablespace, and nothing that another instance of
// this machine uses.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "lib/base/result.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

// The name of this instance's directory in each tablespace: PG_<major>_<catalog version>.
Result<std::string> version_directory(const std::filesystem::path& data_dir);

using TablespaceLinks = std::map<std::string, std::string>;  // the locations, by OID
Result<TablespaceLinks> linked_tablespaces(const std::string& data_dir);
// Fails if the directory of a tablespace is missing, as it is when its volume is not mounted. PostgreSQL
// would start without it, and recovery would create partial files on the underlying file system.
Status check_tablespaces_present(const std::string& data_dir);

// Records that the files of these tablespaces belong to another server.
Status record_shared_tablespaces(const Identity& identity, const std::string& data_dir,
                                 const std::vector<std::string>& oids);
// Removes a stopped instance's links to them, so that they are not moved or removed with it.
Status unlink_shared_tablespaces(const std::string& data_dir);
// Where a clone keeps a tablespace whose location another server on this machine uses.
std::string local_tablespace_path(const std::string& data_dir, const std::string& oid);

// Moves what a data directory that was moved aside has in its tablespaces to "<tablespace>.failed", in place
// of an older one. Its links then lead there, so that it cannot write into its successor. Calling this twice
// does no harm.
Status move_tablespaces_aside(const std::string& moved_data_dir);
// Appends `suffix` to these locations, so that the next data directory that is moved aside leaves them alone.
Status rename_old_tablespaces(const std::string& moved_data_dir, const std::string& suffix);
// Removes the content of the tablespaces of a data directory that is removed.
Status remove_linked_tablespaces(const std::string& data_dir);
// Removes the whole tablespaces of a data directory that lie in directories which pgherd has made for it:
// their paths begin with `made`.
Status remove_made_tablespaces(const std::string& data_dir, const std::string& made);
// Moves the tablespaces that are plain directories in pg_tblspc of a stopped instance into the directory
// `made`, and links them: pgBackRest backs up no others.
Status move_tablespaces_out(const std::string& data_dir, const std::string& made);
// Removes the directories of all versions from a tablespace that was empty when a copy of ours began.
Status clear_tablespace(const std::string& tablespace);
// True if it does not exist or is empty.
bool may_be_filled(const std::string& tablespace);
// The place where pg_basebackup with these options (--tablespace-mapping) puts the tablespace that the source
// has in `location`.
std::string mapped_tablespace(const std::string& location, const std::vector<std::string>& options);

}  // namespace pgherd::postgres
