#include "supervisor/daemon/exec_sessions.h"

namespace pgherd::supervisor {

ExecSessions::ExecSessions(const Runtime& runtime) : runtime_(runtime) {
    runtime_.tasks.set_kind("exec", {.run = {}, .abort = [this](supervise::TaskId task) {
                                         if (const auto session = find(task)) session->abort("aborted");
                                     }});
}

ExecSessions::~ExecSessions() {
    end_all();
}

void ExecSessions::end_all() {
    const auto all = sessions_;
    for (const auto& [task, session] : all) session->abort("the supervisor is stopping");
}

void ExecSessions::start(supervise::TaskId task, ExecOrder order) {
    const auto session =
        std::make_shared<ExecSession>(runtime_.loop, runtime_.processes, std::move(order),
                                      scope_.bind([this, task](const ExecEnd& end) { ended(task, end); }));
    sessions_[task] = session;
    session->start();
}

std::shared_ptr<ExecSession> ExecSessions::find(supervise::TaskId task) const {
    const auto found = sessions_.find(task);
    return found == sessions_.end() ? nullptr : found->second;
}

void ExecSessions::ended(supervise::TaskId task, const ExecEnd& end) {
    sessions_.erase(task);
    runtime_.tasks.changes().set_data(task, "exit-code", end.code);
    if (end.error.empty())
        runtime_.tasks.done(task);
    else
        runtime_.tasks.failed(task, end.error);
    runtime_.tasks.settle();
}

}  // namespace pgherd::supervisor
