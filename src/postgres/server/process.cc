#include "postgres/server/process.h"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include <fmt/format.h>
#include <sys/wait.h>

#include "lib/base/process_info.h"
#include "postgres/host/datadir.h"

namespace pgherd::postgres {

Process::ExpectedExit::ExpectedExit(Process& process, bool stops) : process_(process), stops_(stops) {
    process_.told_to_end_ = true;
    if (stops_) process_.stopping_ = true;
}

Process::ExpectedExit::~ExpectedExit() {
    process_.told_to_end_ = false;
    if (stops_) process_.stopping_ = false;
}

Process::Process(BaseLayer& layer, guard::Client guard, OnExit on_exit)
    : Part(layer),
      guard_(runtime_.loop().context(), std::move(guard),
             [this](const guard::Report& report) { on_report(report); }),
      on_exit_(std::move(on_exit)) {}

asio::awaitable<void> Process::attach() {
    const auto status = co_await guard_.confirmed(guard_.client().status());
    if (!status) {
        log_.error("guard", fmt::format("cannot send a request to the guard: {}", status.error().message));
    } else if (status->phase == guard::PostmasterPhase::none) {
        if (const Status adopted = co_await adopt_running(); !adopted)
            log_.error("guard", adopted.error().message);
    }
    may_be_primary_ = !gone();
}

asio::awaitable<void> Process::let_go(Then done) {
    const auto confirmed = co_await guard_.confirmed(guard_.client().let_go());
    if (!confirmed)
        log_.warning("let-go", "PostgreSQL will stop with its agent, although the cluster is paused: " +
                                   confirmed.error().message);
    if (!runtime_.closed()) done();
}

Async<void> Process::arm(Instant deadline) {
    ++deadline_changes_;
    const std::int64_t limit =
        deadline == Instant::max() ? guard::kNever : deadline.time_since_epoch().count();
    PGHERD_CO_CHECK(co_await guard_.confirmed(guard_.client().arm(limit, may_be_primary_)));
    co_return Status{};
}

Async<void> Process::disarm() {
    ++deadline_changes_;
    // A paused cluster may have a primary without a lease, which may also be restarted.
    const bool primary = !gone() && may_be_primary_;
    PGHERD_CO_CHECK(co_await guard_.confirmed(primary ? guard_.client().arm(guard::kNever, true)
                                                      : guard_.client().disarm()));
    co_return Status{};
}

Async<void> Process::arm_for_promotion() {
    const std::uint64_t changes = deadline_changes_;
    PGHERD_CO_TRY(const guard::GuardStatus status, co_await guard_.confirmed(guard_.client().status()));
    // If a renewal or a fence was sent meanwhile, sending the reported deadline back would undo it.
    if (changes != deadline_changes_) co_return co_await arm_for_promotion();
    if (status.phase != guard::PostmasterPhase::running)
        co_return fail(ErrorCode::conflict, "cannot promote: PostgreSQL is not running");
    if (status.deadline == guard::kDisarmed)
        co_return fail(ErrorCode::conflict, "cannot promote: no fencing deadline is set");
    PGHERD_CO_CHECK(co_await guard_.confirmed(guard_.client().arm(status.deadline, true)));
    may_be_primary_ = true;
    co_return Status{};
}

// The server may keep archiving after the lease has expired. The deadline stays for the next primary here.
asio::awaitable<void> Process::end_primary_role() {
    may_be_primary_ = false;
    const std::int64_t lease_end = guard_.status().deadline;
    if (co_await disarm() && lease_end != guard::kDisarmed)
        static_cast<void>(co_await guard_.confirmed(guard_.client().arm(lease_end, false)));
}

Async<void> Process::adopt(pid_t pid) {
    auto adopted = co_await guard_.confirmed(guard_.client().adopt(pid));
    if (!adopted)
        co_return std::unexpected(
            with_context(std::move(adopted).error(),
                         fmt::format("cannot adopt the running PostgreSQL (process {})", pid)));
    log_.info("postgres-adopted", fmt::format("found PostgreSQL running as process {}", pid));
    told_to_end_ = false;
    may_be_primary_ = true;
    co_return Status{};
}

Async<void> Process::adopt_running() {
    const auto running = running_postmaster(host_.data_dir());
    if (!running || !*running) co_return Status{};
    co_return co_await adopt(**running);
}

Process::ExpectedExit Process::begin_launch(bool as_primary) {
    crashed_.reset();
    exit_text_.clear();
    may_be_primary_ = as_primary;
    return {*this, false};
}

Async<void> Process::send_signal(int number) {
    if (number == SIGHUP) settings_changed_ = runtime_.loop().clock().wall();
    const auto sent = co_await guard_.confirmed(guard_.client().signal(number));
    if (sent) co_return Status{};
    // If the guard hangs, signal the postmaster directly. PID and start time prove that it is the same
    // process.
    const guard::GuardStatus& status = guard_.status();
    const auto process = status.postmaster_pid > 0 ? process_info(status.postmaster_pid) : std::nullopt;
    if (sent.error().code == ErrorCode::conflict || !process || process->start != status.postmaster_start)
        co_return std::unexpected(sent.error());
    if (::kill(status.postmaster_pid, number) != 0)
        co_return fail(fmt::format("cannot signal PostgreSQL: {}", std::strerror(errno)));
    co_return Status{};
}

asio::awaitable<void> Process::await_end(Instant deadline) {
    while (!gone() && boottime_now() < deadline) co_await guard_.changed().wait(deadline);
}

void Process::note_end_of_writes() {
    if (gone() || std::exchange(writes_ended_, true)) return;
    runtime_.emit(PostgresEvent::writes_ended);
}

Result<bool> Process::in_use() const {
    PGHERD_TRY(const auto postmaster, running_postmaster(host_.data_dir()));
    PGHERD_TRY(const auto single, running_single_user(host_.data_dir()));
    return !gone() || postmaster || single;
}

std::string Process::why_it_ended() const {
    if (!exit_text_.empty()) return fmt::format("could not be executed: {}", exit_text_);
    if (WIFSIGNALED(last_exit_)) return fmt::format("was terminated by signal {}", WTERMSIG(last_exit_));
    return fmt::format("exited with code {} (see the server log)", WEXITSTATUS(last_exit_));
}

void Process::on_report(const guard::Report& report) {
    if (report.type == guard::ReportType::fenced) {
        log_.error("postgres-fenced", "the guard killed PostgreSQL: its fencing deadline had passed");
        runtime_.emit(PostgresEvent::guard_fenced);
        return;
    }
    if (report.type == guard::ReportType::killed) return note_end_of_writes();
    writes_ended_ = false;
    last_exit_ = report.status.last_exit;
    // With restart_after_crash off, the postmaster exits with an error when one of its processes crashes.
    const bool backend_crashed =
        may_be_primary_ && !told_to_end_ && WIFEXITED(last_exit_) && WEXITSTATUS(last_exit_) != 0;
    exit_text_ = report.text;
    crashed_ = !told_to_end_;
    may_be_primary_ = false;
    on_exit_(backend_crashed);
    if (told_to_end_) return;
    log_.warning("postgres-died", fmt::format("PostgreSQL stopped unexpectedly: it {}", why_it_ended()));
    runtime_.emit(PostgresEvent::postmaster_died);
}

}  // namespace pgherd::postgres
