// Services of this member that the steward wants to run or not, such as PgBouncer. The supervisor runs them,
// so that they outlive the steward.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/eventloop/async.h"
#include "lib/http/client.h"
#include "lib/json/json.h"
#include "supervisor/plan/layer.h"

namespace pgherd::steward {

class Services {
  public:
    // `socket`: of the supervisor's API (Pebble's).
    Services(EventLoop& loop, const std::string& socket) : client_(loop, {.unix_socket = socket}) {}

    // Afterwards the service runs, with this description. One that runs with another description is
    // restarted; one that runs already is left alone. Gives whether anything had to be done.
    Async<bool> run(const std::string& name, const supervise::Service& service);
    // Afterwards it does not run. Unknown services do not run.
    Async<void> stop(const std::string& name);
    Async<void> restart(const std::string& name) { return change("restart", name); }
    // The command line of each service in the plan.
    Async<std::map<std::string, std::vector<std::string>>> commands();
    // An environment variable of a service in the plan. Empty if there is none.
    Async<std::string> variable(std::string name, std::string variable);
    // As the supervisor says it: "active", "backoff", "error" or "inactive".
    Async<std::string> state(const std::string& name);

  private:
    Async<Json> call(std::string method, std::string path, std::string body);
    Async<JsonObject> all_planned();
    Async<Json> planned(const std::string& name);
    Async<bool> is_active(const std::string& name);
    Async<void> change(std::string_view action, const std::string& name);

    HttpClient client_;
};

}  // namespace pgherd::steward
