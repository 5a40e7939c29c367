// Keeps the recovery of a scratch instance out of the tablespaces of the live cluster.
//
// pgBackRest relocates the tablespaces that are in a backup. But the WAL record of a later CREATE TABLESPACE
// holds an absolute path, and PostgreSQL has no way to map it: recovery would link that directory and write
// into the live cluster's tables. So each WAL segment is rewritten before PostgreSQL reads it. The path in
// such a record becomes empty, which means "in place": a plain directory in pg_tblspc.
//
// A record that was damaged before is still damaged afterwards, and rewriting a segment twice does no harm.
#pragma once

#include <span>
#include <string>

#include "lib/base/result.h"

namespace pgherd::postgres {

// Rewrites one whole segment. A record may span segments: `head` is what the call for the previous segment
// has returned, the first bytes of its unfinished record. Fails if the segment's format is unknown.
Result<std::string> confine_wal(std::span<char> segment, std::string head);

// The same for a file, in place. `notes` is a directory that keeps the heads between calls.
Status confine_wal_file(const std::string& path, const std::string& notes);

}  // namespace pgherd::postgres
