// The workload container, by way of its Pebble.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "platform/charm/changes.h"
#include "supervisor/client/client.h"

namespace pgherd::juju {

class Container {
  public:
    Container(EventLoop& loop, const std::string& socket);

    // What the container was given last; empty for a new one, nothing if its Pebble does not answer.
    std::optional<std::string> mark();
    // In bytes, as its control group has it. 0 = there is none; nothing: it cannot be read now.
    std::optional<std::int64_t> memory_limit();
    // Whether the image is known to be without this major version.
    bool lacks_postgres(int major);
    Status deliver(const charm::Delivery& delivery);
    // See platform/charm/changes.h. What is watched, and whether the answer is no.
    Status watch(const std::string& question);
    std::pair<std::string, bool> watched();
    // Has Juju run the hook of a notice as soon as this one has ended.
    Status notify();
    Result<std::string> read(const std::string& path);

  private:
    Status add_layer(const char* label, const JsonObject& layer);
    Status dismiss_former_targets(JsonObject& layer);
    Status write(const std::string& path, const std::string& text);

    pebble::Client client_;
};

}  // namespace pgherd::juju
