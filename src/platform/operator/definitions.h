// The CustomResourceDefinitions of PostgresCluster and PostgresBackup, and their page in the manual.
#pragma once

#include <string>

namespace pgherd::kube_operator {

std::string definitions_yaml();
// A table of the keys of a PostgresCluster's spec, in Markdown.
std::string resource_reference();

}  // namespace pgherd::kube_operator
