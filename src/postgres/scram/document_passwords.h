// From the passwords of a cluster document's users to the verifiers that its record holds.
//
// Whoever applies a document (`up`, `ctl apply`) does this on the machine where the password files are, so
// that no password in clear reaches the store, a log or an argument.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/spec/cluster_document.h"
#include "cluster/spec/password_plan.h"
#include "lib/base/result.h"

namespace pgherd {

using UserWishes = std::map<std::string, UserWish>;

struct PasswordFolders {
    std::string document;  // where a relative `password_file` begins
    // For the passwords that are made for users without any: a file DIR/<user>, mode 0600. It must exist.
    // Empty = none are made, and such a user keeps what the server has.
    std::string made;
    std::set<std::string> outdated = {};  // users whose password was changed after their file was applied
};

// Afterwards each user who is to have a password has a verifier in `password`, and `password_file` is empty.
// A verifier of `live` (the users in the record of the running cluster) is kept as long as it accepts the
// password, so that nothing changes that need not. An error names the user and the file.
Status settle_passwords(UserWishes& users, const UserWishes& live, const PasswordFolders& folders,
                        const PasswordPlan& plan = {}, PasswordPolicy policy = {});

// Prints the warnings of the document at `path` to standard error, with those about its password files.
void print_warnings(ClusterDocument document, const std::string& path);

// The file of a password that is made for this user.
std::string made_password_file(const PasswordFolders& folders, const std::string& user);

}  // namespace pgherd
