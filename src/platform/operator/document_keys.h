// The keys of the cluster spec as a PostgresCluster has them.
//
// Both the schema and the translation come from the spec's one table, so a new key is in the resource at
// once. Kubernetes' conventions apply: camelCase, and a reference to a Secret where the spec names a file.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/spec/cluster_document.h"

namespace pgherd::kube_operator {

struct SecretKey {
    std::string secret;
    std::string key;
};

// Their structural schemas, by key.
JsonObject document_properties();

struct DocumentInResource {
    ClusterDocument document;
    std::map<std::string, SecretKey> passwords;  // by user
    std::map<std::string, SecretKey>
        backup_files;  // by the name that the document has for it in kBackupFiles
    std::vector<std::string> warnings;
};
// Reads these keys of a resource's `spec`, with all the checks of a cluster spec. An error has a line for
// each mistake, and spells keys as the resource does.
Result<DocumentInResource> read_document_keys(const JsonObject& spec);

// Whether a key of the Secret NAME-backup is one of `backup_files`, now or formerly.
bool is_copied_backup_file(std::string_view name);

}  // namespace pgherd::kube_operator
