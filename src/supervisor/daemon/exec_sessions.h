// The commands that clients are running, by the task of their change.
#pragma once

#include <map>
#include <memory>

#include "lib/base/scope.h"
#include "supervisor/daemon/exec_session.h"
#include "supervisor/daemon/runtime.h"

namespace pgherd::supervisor {

class ExecSessions {
  public:
    explicit ExecSessions(const Runtime& runtime);
    // Ends them all.
    ~ExecSessions();
    ExecSessions(const ExecSessions&) = delete;
    ExecSessions& operator=(const ExecSessions&) = delete;

    // Starts a command. At its end the task is done, with the exit code in its data, or has failed.
    void start(supervise::TaskId task, ExecOrder order);
    std::shared_ptr<ExecSession> find(supervise::TaskId task) const;
    void end_all();

  private:
    void ended(supervise::TaskId task, const ExecEnd& end);

    const Runtime& runtime_;
    std::map<supervise::TaskId, std::shared_ptr<ExecSession>> sessions_;
    Scope scope_;
};

}  // namespace pgherd::supervisor
