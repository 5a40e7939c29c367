// The data directories that were moved aside to make way for a clone.
//
// "<data_dir>.failed" is the latest one. The next one replaces it, unless it is marked as having commits that
// the cluster lacks. It is then renamed to "<data_dir>.failed-N", which only an administrator removes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.h"
#include "postgres/host/identity.h"

namespace pgherd::postgres {

// The data from before a restore is in "<data_dir>.before-<time>".
inline constexpr std::string_view kFormer = ".before-";

std::string old_copy_path(const std::string& data_dir);
Status mark_old_copy_as_unique(const Identity& identity, const std::string& data_dir);
// Makes the name "<data_dir>.failed" available.
Status retire_old_copy(const std::string& data_dir);

// Removes "<data_dir>.failed" and its tablespaces. The directory is renamed first, so that a partly removed
// one is never taken for a copy.
Status discard_old_copy(const std::string& data_dir);
// Completes an interrupted discard_old_copy().
Status finish_discarding(const std::string& data_dir);

// Whether the volume of the data directory has space for a second copy of what "<data_dir>.failed" stores on
// it, without the WAL.
bool has_space_beside_old_copy(const std::string& data_dir);

// The complete instances beside the data directory that nothing uses: old copies, and the data from before a
// restore.
std::vector<std::string> kept_copies(const std::string& data_dir);

}  // namespace pgherd::postgres
