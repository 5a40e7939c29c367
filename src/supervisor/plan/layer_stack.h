// The layers of a running supervisor, in order, and the plan they make. A change that would not give a valid
// plan changes nothing.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "supervisor/plan/layer.h"

namespace pgherd::supervise {

class LayerStack {
  public:
    const Plan& plan() const { return plan_; }
    const std::vector<Layer>& layers() const { return layers_; }

    // Takes the layers that were read from files. To be called once, at the start.
    Status load(std::vector<Layer> layers);
    // Adds a layer on top. One with the label "dir/name" goes on top of the layers of `dir`; when other
    // layers lie above these, the caller must allow that with `inner`. The label must be new.
    Status append(Layer layer, bool inner);
    // Merges a layer into the one with the same label, which keeps its place. Without one it is added.
    Status combine_with(Layer layer, bool inner);
    // The arguments from `run --args` replace the default arguments of these services.
    Status set_service_arguments(const std::map<std::string, std::vector<std::string>>& arguments);

  private:
    Status adopt(std::vector<Layer> layers);
    std::vector<Layer> layers_;
    Plan plan_;
    bool loaded_ = false;
};

// The names in the layers directory. The caller reads the files.
struct LayerFileName {
    int order = 0;  // of its own level: 1 for "001-…"
    std::string label;
    bool directory = false;  // "NNN-label.d"
};
// Which entries of a directory are layers, sorted by name. Entries that end in neither ".yaml" nor ".d" are
// ignored. `nested` is true inside a sub-directory, which may not have further ones.
struct DirectoryEntry {
    std::string name;
    bool directory = false;
};
struct NamedLayerFile {
    std::string name;
    LayerFileName parts;
};
Result<std::vector<NamedLayerFile>> layer_files(const std::vector<DirectoryEntry>& entries, bool nested);

}  // namespace pgherd::supervise
