// The supervisor: makes its parts, gives each of them what it needs, and leads them from the start to the
// end.
//
// Everything happens in one event loop. task_runner.h says how the parts work together.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/scope.h"
#include "supervisor/daemon/api.h"
#include "supervisor/daemon/api_server.h"
#include "supervisor/daemon/checks.h"
#include "supervisor/daemon/exec_sessions.h"
#include "supervisor/daemon/file_work.h"
#include "supervisor/daemon/options.h"
#include "supervisor/daemon/runtime.h"
#include "supervisor/daemon/service_requests.h"
#include "supervisor/daemon/services.h"
#include "supervisor/logs/forwarding.h"
#include "supervisor/logs/hub.h"

namespace pgherd::supervisor {

class Daemon {
  public:
    Daemon(EventLoop& loop, Options options, Log& log);
    Daemon(const Daemon&) = delete;
    Daemon& operator=(const Daemon&) = delete;

    // Serves the API, then reads state, layers and identities. The socket comes first: of two supervisors in
    // one directory only the one that has it may touch the state.
    Status prepare();
    // Checks run, and default services unless on hold.
    void start();
    // Stops services in their order, then calls what `on_end` was given, with the first exit code asked for.
    void shut_down(int code, std::string_view why);
    void on_end(std::function<void(int code)> end) { end_ = std::move(end); }

    const Options& options() const { return options_; }
    const Runtime& runtime() const { return runtime_; }
    LogHub& logs() { return logs_; }
    Services& services() { return services_; }
    ServiceRequests& requests() { return requests_; }

  private:
    std::vector<Route> routes();
    Status add_layer(supervise::Layer layer, bool combine, bool inner);
    Status read_identities();
    void plan_changed();
    std::map<std::string, ForwardTarget> forward_targets() const;
    void prune_later();
    void stop_services();
    void finish_shut_down();

    Options options_;
    SystemInfo info_;
    Books books_;
    StateKeeper keeper_;
    TaskRunner tasks_;
    Processes processes_;
    Runtime runtime_;
    LogHub logs_;
    LogForwarding forwarding_;
    Services services_;
    Checks checks_;
    ServiceRequests requests_;
    FileWork files_;
    ExecSessions execs_;
    std::string plan_answer_;  // GET /v1/plan, made once for each plan; empty = not made yet
    bool stopping_ = false;
    int exit_code_ = 0;
    std::function<void(int)> end_;
    Timer prune_timer_;
    std::unique_ptr<ApiServer> server_;
    Scope scope_;
};

}  // namespace pgherd::supervisor
