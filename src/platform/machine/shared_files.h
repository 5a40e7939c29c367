// Gets the files that a cluster spec names, such as the keys of a repository, to all machines.
//
// A file is copied into the roster, and the cluster's configuration names the copy. A copy's name depends on
// its content. So it is harmless until a configuration names it, and a changed secret is a change of the
// configuration, which all members make together.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cluster/spec/care.h"
#include "platform/machine/home.h"

namespace pgherd::machine {

using SharedFiles = std::map<std::string, SharedFile>;
using OnKept = std::function<void(const std::string& path)>;

// Those of `files` that `care` names.
SharedFiles files_in_use(Care care, const SharedFiles& files);
// Reads the files that `care` names, relative to `spec_dir`, and makes it name their copies. A file that is
// not on this machine keeps its copy among `in_use`, and is passed to `on_kept`. Returns `in_use` with the
// new copies.
Result<SharedFiles> copy_files(Care& care, const std::string& spec_dir, SharedFiles in_use,
                               const std::string& roster_key, const OnKept& on_kept = {});

// Makes kSharedFilesDir hold exactly these.
Status write_shared_files(const SharedFiles& files);
// Adds `wanted`, which is based on the configuration as it was at `read_at`. Other files are dropped unless
// they encrypt backups, or a concurrent `apply` may have added them.
void merge_files(SharedFiles& stored, SharedFiles wanted, WallTime read_at, WallTime now);
// Merges them into the roster, and hands that to the machines that are up.
Status publish_files(const Home& home, const SharedFiles& files, WallTime read_at);

}  // namespace pgherd::machine
