// The endpoints of the API. Each group is given the parts of the supervisor that it serves; these must live
// as long as the routes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "lib/base/result.h"
#include "supervisor/daemon/route.h"
#include "supervisor/plan/layer.h"

namespace pgherd {
class LogHub;
class Random;
}  // namespace pgherd

namespace pgherd::supervisor {

class Checks;
class ExecSessions;
class FileWork;
class ServiceRequests;
class Services;
class StateKeeper;
class TaskRunner;
struct Runtime;

struct SystemInfo {
    std::string boot_id;
    std::string version;
    std::string http_address;  // empty = none
};
using PlanText = std::function<const std::string&()>;  // the whole answer
using AddLayer = std::function<Status(supervise::Layer layer, bool combine, bool inner)>;

std::vector<Route> system_routes(const SystemInfo& info, const Checks& checks);  // system-info, health
std::vector<Route> service_routes(const supervise::Plan& plan, Services& services, ServiceRequests& requests);
std::vector<Route> plan_routes(PlanText plan, AddLayer add);  // plan, layers
std::vector<Route> change_routes(TaskRunner& tasks);          // changes, and waiting for them
std::vector<Route> check_routes(Checks& checks);
std::vector<Route> notice_routes(TaskRunner& tasks);  // notices, and waiting for them
std::vector<Route> identity_routes(supervise::Identities& identities, StateKeeper& keeper);
std::vector<Route> metrics_routes(const supervise::Plan& plan, const Services& services, const Checks& checks,
                                  const LogHub& logs);
std::vector<Route> files_routes(FileWork& files, Random& random);  // list, read, write, make, remove
std::vector<Route> exec_routes(const Runtime& runtime, ExecSessions& sessions);  // exec and its websockets
std::vector<Route> log_routes(LogHub& logs);

// A body that is not what it should be: `cannot decode data from request body: …`, or without "data from".
HttpResponse bad_body(const Error& error, bool data = false);

}  // namespace pgherd::supervisor
