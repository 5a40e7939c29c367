// The layers directory of the supervisor, read once, at its start.
#pragma once

#include <string>
#include <vector>

#include "lib/base/result.h"
#include "supervisor/plan/layer.h"

namespace pgherd::supervisor {

struct LayerDirectory {
    std::vector<supervise::Layer> layers;
    std::vector<std::string> warnings;  // about files that are not read, or not as they were meant
};

// Nothing when the directory does not exist. Errors name the file, and the line where it is a line's fault.
Result<LayerDirectory> read_layer_directory(const std::string& path);

// Prepares $PEBBLE: makes it if `create`, otherwise it must exist. When it is empty, it gets the content of
// the directory `copy_once`.
Status prepare_directory(const std::string& path, bool create, const std::string& copy_once);

}  // namespace pgherd::supervisor
