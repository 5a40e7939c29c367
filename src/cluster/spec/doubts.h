// What a document may say, but mostly says by mistake. These become warnings, because the cluster may have
// users and databases that the document does not list.
#pragma once

#include "cluster/spec/cluster_document.h"

namespace pgherd::cluster_document {

// Adds the doubts that the text alone gives reason for. `top`: where the document was read from.
void add_doubts(ClusterDocument& document, const Section& top);

}  // namespace pgherd::cluster_document
