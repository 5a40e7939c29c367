// The postmaster as a process. It is a child of the guard, which starts and signals it on request, reports
// its exit, and kills a primary whose deadline has passed.
//
// This class tracks whether the server may be a primary and whether its exit is expected. It knows nothing of
// configuration files or SQL.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "postgres/server/guard_link.h"
#include "postgres/server/part.h"

namespace pgherd::postgres {

class Process : Part<BaseLayer> {
  public:
    // Called when the postmaster has exited, before the agent gets the event. `backend_crashed` is true if a
    // primary exited because one of its child processes crashed.
    using OnExit = std::function<void(bool backend_crashed)>;

    // While this exists, an operation is waiting for the postmaster, and its exit raises no event.
    class ExpectedExit {
      public:
        ExpectedExit(Process& process, bool stops);
        ~ExpectedExit();
        ExpectedExit(const ExpectedExit&) = delete;
        ExpectedExit& operator=(const ExpectedExit&) = delete;

      private:
        Process& process_;
        bool stops_;
    };

    Process(BaseLayer& layer, guard::Client guard, OnExit on_exit);

    // Reads the guard's reports until the guard is gone.
    asio::awaitable<void> read_reports() { return guard_.read_reports(); }
    // Gets the guard's initial status, and adopts a server that is already running.
    asio::awaitable<void> attach();
    // Tells the guard that the agent is up.
    void ready() { static_cast<void>(guard_.client().ready()); }
    // Tells the guard to leave the server running when the agent exits, and then calls `done`.
    asio::awaitable<void> let_go(Then done);

    Async<void> arm(Instant deadline);
    Async<void> disarm();
    // From now on the guard treats the running standby as a primary. Fails if there is no deadline.
    Async<void> arm_for_promotion();
    // The primary has written its shutdown checkpoint, so the guard need not kill it at the deadline.
    asio::awaitable<void> end_primary_role();
    // Records the role that the server has reported.
    void confirm_role(bool primary) { may_be_primary_ = primary; }

    Async<void> adopt(pid_t pid);
    // Adopts the postmaster named in postmaster.pid, if it is alive.
    Async<void> adopt_running();
    [[nodiscard]] ExpectedExit begin_launch(bool as_primary);
    Async<guard::GuardStatus> launch(const guard::StartOrder& order) {
        return guard_.confirmed(guard_.client().start(order));
    }
    [[nodiscard]] ExpectedExit begin_stop() { return {*this, true}; }
    Async<void> send_signal(int number);
    asio::awaitable<void> await_end(Instant deadline);
    void note_end_of_writes();
    void set_crashed(std::optional<bool> crashed) { crashed_ = crashed; }
    // Notified on every report from the guard.
    Notifier& changed() { return guard_.changed(); }

    const guard::GuardStatus& status() const { return guard_.status(); }
    bool gone() const { return status().phase == guard::PostmasterPhase::none; }
    pid_t pid() const { return status().postmaster_pid; }  // 0 if there is none
    // Whether any server uses the data directory, including one that the guard does not know.
    Result<bool> in_use() const;
    bool may_be_primary() const { return may_be_primary_; }
    bool exit_expected() const { return told_to_end_; }
    bool stopping() const { return stopping_; }
    bool writes_ended() const { return writes_ended_; }  // see PostgresState
    // Whether the last server exited unexpectedly. Empty if no exit was seen.
    std::optional<bool> crashed() const { return crashed_; }
    std::string why_it_ended() const;
    // When the server was last sent SIGHUP.
    WallTime settings_changed() const { return settings_changed_; }

  private:
    void on_report(const guard::Report& report);

    GuardLink guard_;
    OnExit on_exit_;
    std::uint64_t deadline_changes_ = 0;  // calls of arm() and disarm()
    bool may_be_primary_ = false;
    bool told_to_end_ = false;
    bool stopping_ = false;
    bool writes_ended_ = false;
    std::optional<bool> crashed_;
    std::string exit_text_;
    int last_exit_ = 0;
    WallTime settings_changed_;
};

}  // namespace pgherd::postgres
