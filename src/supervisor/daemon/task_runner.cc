#include "supervisor/daemon/task_runner.h"

#include <memory>
#include <vector>

namespace pgherd::supervisor {

using namespace supervise;

ChangeId TaskRunner::add(NewChange change) {
    return books_.changes.add(std::move(change), clock_.wall());
}
Status TaskRunner::abort(ChangeId id, std::string_view why) {
    return books_.changes.abort(id, why, clock_.wall());
}
void TaskRunner::info(TaskId id, std::string_view text) {
    books_.changes.log(id, LogKind::info, text, clock_.wall());
}
void TaskRunner::done(TaskId id) {
    books_.changes.finish(id, clock_.wall());
}
void TaskRunner::failed(TaskId id, std::string_view error) {
    books_.changes.fail(id, error, clock_.wall());
}

void TaskRunner::settle() {
    settle_again_ = true;
    if (settling_) return;
    settling_ = true;
    // An exception costs one request only: the next one must be able to settle.
    const std::unique_ptr<bool, void (*)(bool*)> over(&settling_, [](bool* settling) { *settling = false; });
    while (settle_again_) {
        settle_again_ = false;
        begin_tasks();
        tell_waiters();
    }
    keeper_.save(clock_.now());
}

void TaskRunner::begin_tasks() {
    for (const TaskId id : books_.changes.take_to_abort()) {
        const Task* task = books_.changes.find_task(id);
        const auto kind = task ? kinds_.find(task->kind) : kinds_.end();
        if (kind != kinds_.end() && kind->second.abort) kind->second.abort(id);
        settle_again_ = true;
    }
    for (const TaskId id : books_.changes.take_startable(clock_.wall())) {
        const Task* task = books_.changes.find_task(id);
        if (!task || task->status != WorkStatus::doing) continue;
        const auto kind = kinds_.find(task->kind);
        if (kind != kinds_.end() && kind->second.run) kind->second.run(id);
        settle_again_ = true;
    }
}

void TaskRunner::tell_waiters() {
    for (const ChangeId id : books_.changes.take_ready()) {
        std::vector<Ticket> tickets;
        for (const auto& [ticket, waiter] : waiters_)
            if (waiter.change == id) tickets.push_back(ticket);
        for (const Ticket ticket : tickets) finish_waiter(ticket, true);
    }
    // The notices stay marked as changed: the state file takes them later.
    if (!books_.notices.has_changed()) return;
    std::vector<Ticket> tickets;
    for (const auto& [ticket, waiter] : waiters_)
        if (!waiter.change && books_.notices.any(waiter.filter, clock_.wall())) tickets.push_back(ticket);
    for (const Ticket ticket : tickets) finish_waiter(ticket, true);
}

TaskRunner::Ticket TaskRunner::wait_for_change(ChangeId id, std::optional<Duration> limit,
                                               std::function<void(bool)> done) {
    return add_waiter({.change = id, .done = std::move(done)}, limit);
}

TaskRunner::Ticket TaskRunner::wait_for_notices(NoticeFilter filter, Duration limit,
                                                std::function<void(bool)> done) {
    return add_waiter({.filter = std::move(filter), .done = std::move(done)}, limit);
}

TaskRunner::Ticket TaskRunner::add_waiter(Waiter waiter, std::optional<Duration> limit) {
    const Ticket ticket = ++last_ticket_;
    if (limit)
        waiter.timer =
            clock_.call_at(clock_.now() + *limit, [this, ticket] { finish_waiter(ticket, false); });
    waiters_.emplace(ticket, std::move(waiter));
    return ticket;
}

void TaskRunner::finish_waiter(Ticket ticket, bool well) {
    const auto found = waiters_.find(ticket);
    if (found == waiters_.end()) return;
    const std::function<void(bool)> done = std::move(found->second.done);
    waiters_.erase(found);
    done(well);
}

}  // namespace pgherd::supervisor
