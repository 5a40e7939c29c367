// Lets root open a store that belongs to another user without locking that user out.
//
// Opening a store creates the files beside it that are missing. If root created them, their mode 0600 would
// deny them to the cluster's user: the lock file permanently, and SQLite's own files until SQLite has changed
// their owner.
#pragma once

#include <functional>
#include <string>

#include "lib/base/result.h"

namespace pgherd::sqlite {

// Runs `work` with the file permissions of the owner of `path`, provided that this process is root, the file
// exists, and its owner may create files beside it. Otherwise `work` has this process's own permissions.
Status as_owner_of(const std::string& path, const std::function<Status()>& work);

}  // namespace pgherd::sqlite
