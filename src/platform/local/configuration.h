// What the members of a local cluster agree on: from the document, or from what `up` makes without one.
#pragma once

#include <string>

#include "cluster/spec/cluster_document.h"
#include "platform/local/directory.h"

namespace pgherd::local {

// A new cluster that `up` makes without a document.
ClusterDocument usual_document();

// What the document's password files hold. `path`: the document's; the files are named relative to it.
Result<Passwords> read_password_files(const ClusterDocument& document, const std::string& path);

// Brings the document into the cluster, whose members do not run now. Without a document, an existing cluster
// stays as it is. Users without a password get one, in a file of the directory. Runs as the cluster's user.
// `members`: how many there are, so that one that is missing does not go unnoticed.
Result<Configuration> configure(const Directory& directory, const ClusterDocument* document,
                                const Passwords& given, std::size_t members);

}  // namespace pgherd::local
