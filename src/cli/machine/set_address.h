// `pgherd machine set-address`: tells a machine, and through it the cluster, that machines have new
// addresses.
//
// It runs on each machine that has moved, because only an administrator can tell that from a clone. While the
// other voters have a majority, the machine records its address in etcd, and joins that again as a new
// member. Otherwise the command on the last machine starts a new etcd, as a recovery does, but gives up no
// machine.
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.h"

namespace pgherd::machine {

// `words`: NAME=ADDRESS.
Status set_address(const std::vector<std::string>& words);

}  // namespace pgherd::machine
