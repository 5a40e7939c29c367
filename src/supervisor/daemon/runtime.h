// What services, checks and commands run with.
#pragma once

#include "lib/eventloop/loop.h"
#include "lib/ports/log.h"
#include "lib/process/process.h"
#include "supervisor/daemon/task_runner.h"
#include "supervisor/plan/layer.h"

namespace pgherd::supervisor {

struct Runtime {
    EventLoop& loop;
    Log& log;
    Processes& processes;
    TaskRunner& tasks;
    const supervise::Plan& plan;
    Environment environment;  // the supervisor's own

    Clock& clock() const { return loop.clock(); }
    // For a service's process, and for whatever runs in its context: the supervisor's environment with the
    // workload's and the service's own over it.
    Environment environment_of(const supervise::Service& service) const {
        Environment all = environment;
        for (const auto& [name, value] : supervise::effective_environment(plan, service))
            all.insert_or_assign(name, value);
        return all;
    }
};

}  // namespace pgherd::supervisor
