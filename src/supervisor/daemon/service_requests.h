// What a request about services means: which tasks, in which order, under which summary.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.h"
#include "supervisor/daemon/runtime.h"

namespace pgherd::supervisor {

class Checks;
class Services;

class ServiceRequests {
  public:
    ServiceRequests(const Runtime& runtime, const Services& services, Checks& checks)
        : runtime_(runtime), services_(services), checks_(checks) {}

    // They give the change that does it. Errors are texts for the client, with the codes invalid; not_found:
    // there are no default services; unavailable: the supervisor is stopping.
    Result<supervise::ChangeId> start(const std::vector<std::string>& names);
    Result<supervise::ChangeId> stop(const std::vector<std::string>& names);
    Result<supervise::ChangeId> restart(const std::vector<std::string>& names);
    Result<supervise::ChangeId> autostart();
    Result<supervise::ChangeId> replan();
    // For the end: later requests are refused. Nothing when no service runs.
    std::optional<supervise::ChangeId> stop_all();

  private:
    Result<supervise::ChangeId> add(supervise::NewChange change);

    const Runtime& runtime_;
    const Services& services_;
    Checks& checks_;
    bool stopping_ = false;
};

}  // namespace pgherd::supervisor
