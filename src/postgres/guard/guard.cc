#include "postgres/guard/guard.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/service_manager.h"
#include "lib/base/write_line.h"
#include "postgres/guard/brain.h"
#include "postgres/guard/dead_mans_switch.h"
#include "postgres/guard/postmaster.h"
#include "postgres/guard/protocol.h"
#include "postgres/guard/watchdog.h"

namespace pgherd::guard {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// If the brain ends on purpose and PostgreSQL still runs, this is the time for a fast shutdown.
constexpr Duration kFastShutdown = seconds(30);
constexpr Duration kShortestSweep = milliseconds(1);
constexpr Duration kLongestSweep = milliseconds(50);
// Above every other descriptor that the guard opens.
constexpr int kHighDescriptor = 200;

Instant to_instant(std::int64_t deadline) {
    return Instant(Duration(deadline));
}

std::string describe_exit(int status) {
    if (WIFSIGNALED(status)) return fmt::format("was terminated by signal {}", WTERMSIG(status));
    return fmt::format("exited with code {}", WEXITSTATUS(status));
}

class Guard {
  public:
    explicit Guard(const GuardOptions& options)
        : name_(options.name),
          brain_(options.program, options.brain),
          watchdog_(options.watchdog, options.watchdog_device) {}
    ~Guard();

    int run();

  private:
    Status prepare();
    bool renew_life_pipe();
    void wait_for_something();
    Instant wake_at() const;
    void handle_signals();
    void reap();
    void brain_ended(int status);
    void postmaster_ended();

    void take_orders();
    Status execute(const Order& order);
    Status arm(const Order& order);
    Status start(const Order& order);
    Status adopt(pid_t pid);

    bool expired() const { return deadline_ != kNever && boottime_now() >= to_instant(deadline_); }
    void set_deadline(std::int64_t deadline);
    void enforce_deadline();
    bool runs_primary() const { return postmaster_.phase() == PostmasterPhase::running && as_primary_; }
    void end_primary(std::string_view why);
    void drain();
    void stop_leftover_postmaster();
    void keep_brain_running();

    GuardStatus status() const;
    void tell(ReportType type, std::string_view text = {});
    void say(std::string_view text) const;

    std::string name_;
    Brain brain_;
    Postmaster postmaster_;
    Watchdog watchdog_;
    int signals_ = -1;
    int timer_ = -1;
    int life_[2] = {-1, -1};  // a pipe: PostgreSQL inherits the reading end, nobody the writing end
    std::int64_t deadline_ = kDisarmed;
    bool as_primary_ = false;  // what runs is a primary, or may become one
    bool fenced_ = false;
    std::uint32_t exits_ = 0;
    Instant sweep_at_;
    Duration sweep_pause_{};
    std::optional<int> exit_code_;  // once it is set, no brain is started any more
    bool shutting_down_ = false;
    Instant force_at_;  // when the fast shutdown becomes an immediate one
    bool fast_sent_ = false;
};

Guard::~Guard() {
    for (const int fd : {signals_, timer_, life_[0], life_[1]})
        if (fd >= 0) ::close(fd);
}

void Guard::say(std::string_view text) const {
    write_line(STDERR_FILENO, fmt::format("pgherd guard {}: {}\n", name_, text));
}

Status Guard::prepare() {
    sigset_t mask;
    sigemptyset(&mask);
    for (const int number : {SIGCHLD, SIGTERM, SIGINT, SIGHUP}) sigaddset(&mask, number);
    ::sigprocmask(SIG_BLOCK, &mask, nullptr);
    ::signal(SIGPIPE, SIG_IGN);
    signals_ = ::signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
    timer_ = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    if (signals_ < 0 || timer_ < 0 || !renew_life_pipe() || ::prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
        return fail(fmt::format("cannot initialize the guard: {}", std::strerror(errno)));
    if (const auto verified = DeadMansSwitch::verify_kernel(); !verified)
        return fail(fmt::format("cannot arrange for PostgreSQL to exit with its guard: {}",
                                verified.error().message));
    return {};
}

// Linux closes the files of a dead process from the highest descriptor down. The writing end gets a high one,
// so that the pipe is closed before the dead man's switch signals PostgreSQL.
bool Guard::renew_life_pipe() {
    for (int& fd : life_)
        if (fd >= 0) ::close(std::exchange(fd, -1));
    if (::pipe2(life_, O_CLOEXEC) != 0) return false;
    if (const int high = ::fcntl(life_[1], F_DUPFD_CLOEXEC, kHighDescriptor); high >= 0)
        ::close(std::exchange(life_[1], high));
    return true;
}

int Guard::run() {
    if (const auto prepared = prepare(); !prepared) {
        say(prepared.error().message);
        return 1;
    }
    while (true) {
        // The deadline is looked at first in every round: an order that comes after it must not save the
        // primary.
        enforce_deadline();
        drain();
        keep_brain_running();
        if (exit_code_) {
            if (postmaster_.phase() == PostmasterPhase::none || postmaster_.is_let_go()) return *exit_code_;
            stop_leftover_postmaster();
        }
        wait_for_something();
        enforce_deadline();
        handle_signals();
        reap();
        take_orders();
        // Without a deadline it could go on beside the next primary. The kernel ends it if the guard does.
        PGHERD_ASSERT(!runs_primary() || deadline_ != kDisarmed || fenced_,
                      "a primary runs without a deadline");
    }
}

Instant Guard::wake_at() const {
    Instant next = Instant::max();
    if (postmaster_.phase() == PostmasterPhase::draining) next = std::min(next, sweep_at_);
    if (!brain_.running() && !exit_code_) next = std::min(next, brain_.restart_at());
    if (exit_code_ && fast_sent_) next = std::min(next, force_at_);
    return next;
}

void Guard::wait_for_something() {
    pollfd watched[4] = {{signals_, POLLIN, 0},
                         {timer_, POLLIN, 0},
                         {brain_.socket(), POLLIN, 0},
                         {postmaster_.pidfd(), POLLIN, 0}};
    const Instant next = wake_at();
    int timeout = -1;
    if (next != Instant::max()) {
        const auto left = std::chrono::ceil<milliseconds>(next - boottime_now()).count();
        timeout = static_cast<int>(std::clamp<std::int64_t>(left, 0, 60'000));
    }
    if (::poll(watched, 4, timeout) <= 0) return;
    if (watched[1].revents) {
        std::uint64_t expirations = 0;
        [[maybe_unused]] const ssize_t size = ::read(timer_, &expirations, sizeof expirations);
    }
    if (watched[3].revents) {
        postmaster_.adopted_died();
        postmaster_ended();
    }
}

void Guard::handle_signals() {
    signalfd_siginfo info;
    while (::read(signals_, &info, sizeof info) == static_cast<ssize_t>(sizeof info)) {
        const int number = static_cast<int>(info.ssi_signo);
        if (number == SIGCHLD) continue;
        if (number == SIGHUP)
            notify_of_reload(std::getenv("NOTIFY_SOCKET"));
        else
            shutting_down_ = true;
        if (brain_.running())
            brain_.signal(number);
        else if (shutting_down_)
            exit_code_ = 0;
    }
}

void Guard::reap() {
    int status = 0;
    for (pid_t pid; (pid = ::waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid == brain_.pid()) {
            brain_ended(status);
        } else if (postmaster_.reaped(pid, status)) {
            postmaster_ended();
        } else {
            sweep_at_ = boottime_now();  // it may have been the last that a dead postmaster has left behind
        }
    }
}

void Guard::brain_ended(int status) {
    const bool was_ready = brain_.was_ready();
    brain_.died(boottime_now());
    if (const std::string why = brain_.take_error(); !why.empty()) {
        say(fmt::format("cannot run the agent: {}", why));
        // A brain that has run before will run again when the cause is gone, for example a lack of memory.
        if (!was_ready || shutting_down_) exit_code_ = 1;
        return;
    }
    const bool on_purpose =
        WIFEXITED(status) && (WEXITSTATUS(status) == 0 || (WEXITSTATUS(status) == 1 && !was_ready));
    if (!on_purpose) report_status(fmt::format("FAILED: the agent of {} {}", name_, describe_exit(status)));
    if (on_purpose)
        exit_code_ = WEXITSTATUS(status);
    else if (shutting_down_)
        exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 1;
    else
        say(fmt::format("the agent {}, restarting it{}", describe_exit(status),
                        postmaster_.phase() == PostmasterPhase::running ? "; PostgreSQL keeps running" : ""));
}

void Guard::postmaster_ended() {
    // Who listens to PostgreSQL's end must hear of it before its sessions end. A session that has just begun
    // may hold PostgreSQL's own pipe open.
    renew_life_pipe();
    sweep_pause_ = kShortestSweep;
    sweep_at_ = boottime_now();
    drain();
    if (postmaster_.phase() == PostmasterPhase::draining) tell(ReportType::killed);
}

void Guard::drain() {
    if (postmaster_.phase() != PostmasterPhase::draining || boottime_now() < sweep_at_) return;
    if (!postmaster_.sweep(brain_.pid())) {
        sweep_at_ = boottime_now() + sweep_pause_;
        sweep_pause_ = std::min(sweep_pause_ * 2, kLongestSweep);
        return;
    }
    ++exits_;
    as_primary_ = false;
    fast_sent_ = false;
    watchdog_.disarm();
    tell(ReportType::exited, postmaster_.take_error());
}

void Guard::set_deadline(std::int64_t deadline) {
    deadline_ = deadline;
    itimerspec when{};
    if (deadline != kDisarmed && deadline != kNever) {
        when.it_value.tv_sec = deadline / 1'000'000'000;
        when.it_value.tv_nsec = deadline % 1'000'000'000;
    }
    ::timerfd_settime(timer_, TFD_TIMER_ABSTIME, &when, nullptr);
}

void Guard::enforce_deadline() {
    if (deadline_ == kDisarmed || !expired()) return;
    set_deadline(kDisarmed);
    if (runs_primary())
        end_primary("the lease expired: PostgreSQL was killed");
    else
        watchdog_.disarm();
}

// The watchdog device stays armed until every process is gone. It resets the machine if SIGKILL does not
// help.
void Guard::end_primary(std::string_view why) {
    postmaster_.kill_all();
    if (std::exchange(fenced_, true)) return;
    say(why);
    tell(ReportType::fenced);
}

void Guard::stop_leftover_postmaster() {
    if (postmaster_.phase() != PostmasterPhase::running) return;
    const Instant now = boottime_now();
    if (!fast_sent_) {
        fast_sent_ = true;
        force_at_ = now + kFastShutdown;
        static_cast<void>(postmaster_.send(SIGINT));
        static_cast<void>(postmaster_.send(SIGCONT));  // one that was stopped by a signal takes no other
    } else if (now >= force_at_) {
        force_at_ = now + kFastShutdown;
        static_cast<void>(postmaster_.send(SIGQUIT));
    }
}

void Guard::keep_brain_running() {
    if (brain_.running() || exit_code_ || boottime_now() < brain_.restart_at()) return;
    if (const auto started = brain_.start(boottime_now()); !started) {
        say(started.error().message);
        brain_.died(boottime_now());
    }
    // A brain that hangs before exec() would keep the old switch open. And if its predecessor has let
    // PostgreSQL go and then crashed, the agent has not ended after all.
    if (const auto held = postmaster_.hold(); !held) say(held.error().message);
}

void Guard::take_orders() {
    if (brain_.socket() < 0) return;
    const auto order = std::make_unique<Order>();
    for (int budget = 64; budget > 0; --budget) {
        const ssize_t size = ::recv(brain_.socket(), order.get(), sizeof(Order), MSG_DONTWAIT);
        if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
        if (size <= 0) return brain_.close_socket();
        enforce_deadline();
        const auto length = static_cast<std::size_t>(size);
        const bool sound = length >= kOrderHead && order->version == kProtocolVersion &&
                           order->blob_size == length - kOrderHead;
        const Status done =
            sound ? execute(*order)
                  : fail(ErrorCode::invalid, "the agent and its guard are running different versions");
        Report report{.type = ReportType::acknowledgement, .sequence = order->sequence, .status = status()};
        if (!done) {
            report.error = done.error().code == ErrorCode::conflict  ? EPERM
                           : done.error().code == ErrorCode::invalid ? EINVAL
                                                                     : EIO;
            done.error().message.copy(report.text, kTextSize - 1);
        }
        brain_.send(report);
    }
}

Status Guard::execute(const Order& order) {
    switch (order.type) {
        case OrderType::status: return {};
        case OrderType::ready:
            if (!brain_.was_ready()) notify_manager(std::getenv("NOTIFY_SOCKET"), "READY=1");
            brain_.set_ready();
            return {};
        case OrderType::arm: return arm(order);
        case OrderType::disarm:
            set_deadline(kDisarmed);
            watchdog_.disarm();
            as_primary_ = false;
            return {};
        case OrderType::start: return start(order);
        case OrderType::adopt: return adopt(order.pid);
        case OrderType::signal:
            if (postmaster_.phase() != PostmasterPhase::running)
                return fail(ErrorCode::conflict, "cannot signal PostgreSQL: it is not running");
            if (order.signal != SIGKILL) return postmaster_.send(order.signal);
            postmaster_.kill_all();
            return {};
        case OrderType::let_go: postmaster_.let_go(); return {};
    }
    return fail(ErrorCode::invalid, "unrecognized request");
}

Status Guard::arm(const Order& order) {
    const bool as_primary = as_primary_ || order.as_primary != 0;
    if (order.deadline == kNever) {
        watchdog_.disarm();
    } else {
        const Duration left = to_instant(order.deadline) - boottime_now();
        if (left <= Duration{}) {
            as_primary_ = as_primary;
            // If there is no deadline, a primary may just have been killed. The watchdog must then stay armed
            // until its processes have exited.
            if (deadline_ != kDisarmed && !runs_primary()) watchdog_.disarm();
            // Without a deadline, a restart or a promotion that is in progress cannot produce a primary.
            set_deadline(kDisarmed);
            if (!runs_primary()) return fail(ErrorCode::invalid, "cannot arm: the deadline has passed");
            end_primary("PostgreSQL was killed: the agent does not allow a primary on this member");
            return {};
        }
        PGHERD_CHECK(watchdog_.arm(left));
    }
    as_primary_ = as_primary;
    set_deadline(order.deadline);
    return {};
}

Status Guard::start(const Order& order) {
    if (postmaster_.phase() != PostmasterPhase::none)
        return fail(ErrorCode::conflict,
                    "cannot start PostgreSQL: a server is already running or has not exited yet");
    if (order.as_primary && (deadline_ == kDisarmed || expired()))
        return fail(ErrorCode::conflict, "cannot start PostgreSQL as a primary: no fencing deadline is set");
    if (order.group_count > kMaxGroups || order.argument_count == 0)
        return fail(ErrorCode::invalid, "cannot start PostgreSQL: malformed request");
    std::vector<std::string> texts;
    for (std::size_t at = 0; at < order.blob_size;) {
        const std::size_t length = ::strnlen(order.blob + at, order.blob_size - at);
        texts.emplace_back(order.blob + at, length);
        at += length + 1;
    }
    if (texts.size() != std::size_t{2} + order.argument_count + order.environment_count)
        return fail(ErrorCode::invalid, "cannot start PostgreSQL: malformed request");
    ProcessSpec spec{.working_directory = texts[0],
                     .log_file = texts[1],
                     .change_user = order.change_user != 0,
                     .uid = order.uid,
                     .gid = order.gid,
                     .new_session = true,
                     .inherited_fd = life_[0]};
    const auto environment = texts.begin() + 2 + order.argument_count;
    spec.argv.assign(texts.begin() + 2, environment);
    spec.environment.assign(environment, texts.end());
    spec.groups.assign(order.groups, order.groups + order.group_count);
    PGHERD_CHECK(postmaster_.start(std::move(spec)));
    fenced_ = false;
    as_primary_ = order.as_primary != 0;
    return {};
}

Status Guard::adopt(pid_t pid) {
    if (postmaster_.phase() != PostmasterPhase::none)
        return fail(ErrorCode::conflict,
                    "cannot adopt PostgreSQL: a server is already running or has not exited yet");
    if (pid <= 1 || pid == ::getpid() || pid == brain_.pid())
        return fail(ErrorCode::invalid, "cannot adopt this process");
    PGHERD_CHECK(postmaster_.adopt(pid));
    fenced_ = false;
    as_primary_ = deadline_ != kDisarmed;
    return {};
}

GuardStatus Guard::status() const {
    return {.phase = postmaster_.phase(),
            .postmaster_pid = postmaster_.pid(),
            .postmaster_start = postmaster_.start_time(),
            .deadline = deadline_,
            .last_exit = postmaster_.last_exit(),
            .exits = exits_,
            .fenced = fenced_,
            .adopted = postmaster_.adopted(),
            .watchdog = watchdog_.status()};
}

void Guard::tell(ReportType type, std::string_view text) {
    Report report{.type = type, .status = status()};
    text.copy(report.text, kTextSize - 1);
    brain_.send(report);
}

}  // namespace

int run_guard(const GuardOptions& options) {
    return Guard(options).run();
}

}  // namespace pgherd::guard
