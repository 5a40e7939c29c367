// Carries changes on: starts their tasks, and tells those who wait for a change or a notice.
//
// A part of the supervisor adds changes, logs and finishes their tasks, and then calls `settle`. That starts
// the tasks which may start now, tells those who wait, and writes what is new to the state file. Nothing here
// blocks but that write.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/ports/clock.h"
#include "supervisor/daemon/state_keeper.h"

namespace pgherd::supervisor {

// What the tasks of a kind ("start", "exec", …) mean. A task that nobody runs is driven by its owner.
struct TaskKind {
    std::function<void(supervise::TaskId)> run;    // may be empty
    std::function<void(supervise::TaskId)> abort;  // may be empty
};

class TaskRunner {
  public:
    TaskRunner(Clock& clock, Books& books, StateKeeper& keeper)
        : clock_(clock), books_(books), keeper_(keeper) {}
    TaskRunner(const TaskRunner&) = delete;
    TaskRunner& operator=(const TaskRunner&) = delete;

    supervise::ChangeBook& changes() { return books_.changes; }
    supervise::NoticeBook& notices() { return books_.notices; }
    Clock& clock() { return clock_; }

    void set_kind(std::string kind, TaskKind meaning) { kinds_[std::move(kind)] = std::move(meaning); }
    supervise::ChangeId add(supervise::NewChange change);
    Status abort(supervise::ChangeId id, std::string_view why = {});
    void info(supervise::TaskId id, std::string_view text);
    void done(supervise::TaskId id);
    void failed(supervise::TaskId id, std::string_view error);

    void settle();

    // Both call `done` once, with false when the time is over first, and never after `forget`.
    using Ticket = std::uint64_t;
    Ticket wait_for_change(supervise::ChangeId id, std::optional<Duration> limit,
                           std::function<void(bool)> done);
    Ticket wait_for_notices(supervise::NoticeFilter filter, Duration limit, std::function<void(bool)> done);
    void forget(Ticket ticket) { waiters_.erase(ticket); }

  private:
    struct Waiter {
        std::optional<supervise::ChangeId> change;
        supervise::NoticeFilter filter;
        std::function<void(bool)> done;
        Timer timer;
    };

    void begin_tasks();
    void tell_waiters();
    Ticket add_waiter(Waiter waiter, std::optional<Duration> limit);
    void finish_waiter(Ticket ticket, bool well);

    Clock& clock_;
    Books& books_;
    StateKeeper& keeper_;
    std::map<std::string, TaskKind> kinds_;
    std::map<Ticket, Waiter> waiters_;
    Ticket last_ticket_ = 0;
    bool settling_ = false;
    bool settle_again_ = false;
};

}  // namespace pgherd::supervisor
