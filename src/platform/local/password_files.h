// The file of a generated password is outdated once `ctl` has set another one, and until someone edits it. To
// tell the two apart, the directory keeps a verifier of what each file contained when it was last applied.
#pragma once

#include <set>
#include <string>

#include "cluster/spec/care.h"
#include "lib/base/result.h"
#include "platform/local/directory.h"

namespace pgherd::local {

// Notes the files that are in force, removes those of dropped users, and gives the users whose files are
// outdated. Call it before a change, to catch up with what `ctl` has done, and again after it. If the cluster
// `was_linked` to another site, the result also has the users that have a password but never had a file.
Result<std::set<std::string>> review_password_files(const Directory& directory, const Care& in_force,
                                                    bool was_linked = false);

}  // namespace pgherd::local
