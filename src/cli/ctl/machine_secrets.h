// What `apply` does with the spec's files on a machine that was set up by `init` or `join`. They need to
// exist only on the machine where they were first applied.
#pragma once

#include <functional>
#include <string>

#include "cli/ctl/verb.h"
#include "cluster/spec/care.h"

namespace pgherd::ctl {

// A user whose password file is not here keeps the password that it has.
void keep_absent_passwords(Context& context, Care& wanted, const Care& live, const std::string& spec_dir);
// Makes `wanted` name copies of its files. Returns the step that sends these to all machines.
Result<std::function<Status()>> share_files(Context& context, Care& wanted, const Care& live,
                                            const std::string& spec_dir);

}  // namespace pgherd::ctl
