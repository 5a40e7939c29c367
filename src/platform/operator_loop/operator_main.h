// `pgherd operator`, and the Job of plain manifests that does a part of its work once.
#pragma once

#include <string>
#include <vector>

namespace pgherd::kube_operator {

int operator_main(const std::vector<std::string>& args);
int apply_rendered_main(const std::vector<std::string>& args);

}  // namespace pgherd::kube_operator
