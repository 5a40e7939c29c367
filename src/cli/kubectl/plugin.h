// `kubectl pgherd`: the verbs of `pgherd ctl` for a cluster on Kubernetes, from a machine that reaches only
// the API server.
#pragma once

#include <span>
#include <string>

namespace pgherd::kubectl {

// `args`: without the program. The exit codes are those of ctl.
int plugin_main(std::span<const std::string> args);

}  // namespace pgherd::kubectl
