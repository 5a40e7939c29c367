// Sends batches of lines to a target, one at a time, and tells what became of each.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/eventloop/loop.h"
#include "supervisor/logs/forward_format.h"

namespace pgherd {

enum class Delivery {
    taken,
    refused,      // sending them again would not help
    unavailable,  // to be sent again; the target may have taken them all the same
};

class ForwardSender {
  public:
    virtual ~ForwardSender() = default;
    // One at a time. `done(what, why)` is called once from the loop, unless the sender is destroyed before.
    using OnDelivery = std::function<void(Delivery what, const std::string& why)>;
    virtual void send(const std::vector<ForwardedLine>& lines, const LabelsOf& labels_of,
                      OnDelivery done) = 0;
};

// `type` is "loki", "opentelemetry" or "syslog".
std::unique_ptr<ForwardSender> make_forward_sender(EventLoop& loop, std::string_view type,
                                                   const std::string& location);

}  // namespace pgherd
