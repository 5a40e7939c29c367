// The file of a generated password is outdated once `ctl` has set another one, and until someone edits it. To
// tell the two apart, the directory keeps a verifier of what each file contained when it was last applied.
#pragma once

#include <set>
#include <string>

#include "cluster/spec/care.h"
#include "lib/base/result.h"
#include "platform/local/directory.h"

namespace pgherd::local {

// Notes the files that are in force, and gives the users whose files are outdated.
Result<std::set<std::string>> review_password_files(const Directory& directory, const Care& in_force);

}  // namespace pgherd::local
