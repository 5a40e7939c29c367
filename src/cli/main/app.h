// The subcommands of the program.
#pragma once

#include <string>
#include <vector>

namespace pgherd::app {

// Runs the program with its arguments (args[0] is the name it was called by). Gives the exit code.
int run(const std::vector<std::string>& args);

// `pgherd check cluster.yml`: is the document good?
int check_main(const std::vector<std::string>& args);
// `pgherd render cluster.yml`: the files with which Kubernetes or systemd runs it.
int render_main(const std::vector<std::string>& args);

}  // namespace pgherd::app
