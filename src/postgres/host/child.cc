#include "postgres/host/child.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/command_words.h"
#include "lib/base/files.h"
#include "lib/base/oom_score.h"
#include "lib/base/priority.h"
#include "lib/base/process_info.h"
#include "lib/base/text.h"
#include "postgres/guard/processes.h"
#include "postgres/guard/protocol.h"
#include "postgres/host/server_processes.h"

namespace pgherd::postgres {

namespace {

constexpr std::size_t kKeptOutput = 64 * 1024;

// Kills the child and its group if they still run when the coroutine is left.
class Group {
  public:
    Group(pid_t pid, int end_signal) : pid_(pid), end_signal_(end_signal) { ::setpgid(pid, pid); }
    ~Group() {
        if (pid_ > 0 && !end_by(end_signal_) && end_signal_ != SIGKILL) end_by(SIGKILL);
    }
    Group(const Group&) = delete;
    Group& operator=(const Group&) = delete;

    int reap() {
        int status = 0;
        ::waitpid(std::exchange(pid_, 0), &status, 0);
        return status;
    }

  private:
    bool end_by(int signal) const {
        ::kill(-pid_, signal);
        int status = 0;
        for (int i = 0; i < 100; ++i, ::usleep(1000))
            if (::waitpid(pid_, &status, WNOHANG) != 0) return true;
        return false;
    }

    pid_t pid_;
    int end_signal_;
};

void keep(std::string& output, std::string_view piece) {
    output += piece;
    if (output.size() > 2 * kKeptOutput) output.erase(0, output.size() - kKeptOutput);
}

// Reads the output that is there now. It stops after a while, as a child may write as fast as this reads.
// False at the end of the output.
bool read_available(int fd, ChildResult& result, const ChildSpec& spec) {
    char buffer[8192];
    for (int pieces = 0; pieces < 32; ++pieces) {
        const ssize_t size = ::read(fd, buffer, sizeof buffer);
        if (size < 0 && errno == EINTR) continue;
        if (size < 0) return errno == EAGAIN;
        if (size == 0) return false;
        const std::string_view piece(buffer, static_cast<std::size_t>(size));
        keep(result.output, piece);
        if (spec.on_output) spec.on_output(piece);
    }
    return true;
}

bool starts_with_any(std::string_view text, std::initializer_list<std::string_view> prefixes) {
    for (const auto prefix : prefixes)
        if (text.starts_with(prefix)) return true;
    return false;
}

std::size_t find_lack_of_space(std::string_view text) {
    return std::min(text.find(std::strerror(ENOSPC)), text.find(std::strerror(EDQUOT)));
}

std::string_view line_around(std::string_view text, std::size_t position) {
    text = text.substr(0, text.find_first_of("\n\r", position));
    return text.substr(text.find_last_of("\n\r") + 1);
}

// PostgreSQL 14's programs print "fatal" instead of "error", and its pg_dump prints a failed query as a
// second error. If a host has several addresses, libpq prints a line for each, and the line with a server's
// answer is preferred.
std::size_t find_last_error(std::string_view text) {
    std::size_t error = text.rfind(": error: query failed: ");
    if (error == std::string_view::npos) error = text.rfind(": fatal: ");
    if (error == std::string_view::npos) error = text.rfind(": error: ");
    const std::size_t answer = text.find("FATAL: ", error);
    return answer == std::string_view::npos ? error : answer;
}

// After an error, PostgreSQL's programs print hints, and report what they are cleaning up.
std::string_view line_with_cause(std::string_view text) {
    std::size_t cause = find_lack_of_space(text);
    if (cause == std::string_view::npos && line_around(text, text.size()).contains(": removing "))
        cause = std::min(text.find(": error: "), text.find("FATAL: "));
    if (cause == std::string_view::npos) cause = find_last_error(text);
    return line_around(text, cause);
}

}  // namespace

bool ChildResult::ran_out_of_space() const {
    return find_lack_of_space(output) != std::string::npos;
}

std::string ChildResult::describe() const {
    const std::string_view cause = line_with_cause(trim(output));
    const std::string how = WIFSIGNALED(status) ? fmt::format("was terminated by signal {}", WTERMSIG(status))
                                                : fmt::format("exited with code {}", WEXITSTATUS(status));
    return cause.empty() ? how : fmt::format("{}: {}", how, cause);
}

Async<ChildResult> run_child(const Identity& identity, ChildSpec spec, Instant deadline) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
        co_return fail(fmt::format("cannot run {}: {}", spec.argv[0], std::strerror(errno)));
    const auto executor = co_await asio::this_coro::executor;
    StreamDescriptor output(executor, ends[0]);
    ::fcntl(ends[1], F_SETFL, 0);  // tools expect an output that blocks
    auto child = guard::start_process({.argv = spec.argv,
                                       .environment = spec.environment,
                                       .working_directory = spec.working_directory,
                                       .output = ends[1],
                                       .change_user = identity.change,
                                       .uid = identity.uid,
                                       .gid = identity.gid,
                                       .groups = identity.groups,
                                       .death_signal = spec.end_signal,
                                       .nice_increment = nice_increment().value_or(0),
                                       .inherited_fd = spec.inherited_fd});
    ::close(ends[1]);
    if (!child)
        co_return std::unexpected(with_context(std::move(child).error(), "cannot run " + spec.argv[0]));
    Group group(child->pid, spec.end_signal);
    const int pidfd = open_process(child->pid).release();
    if (pidfd < 0) co_return fail(fmt::format("cannot watch {}: {}", spec.argv[0], std::strerror(errno)));
    StreamDescriptor process(executor, pidfd);

    ChildResult result;
    bool reading = true;
    while (reading) {
        if (!co_await wait_readable({&output, &process}, deadline))
            co_return fail(ErrorCode::timeout, fmt::format("{} timed out", spec.argv[0]));
        // Asked before the last look at the output: a child may write something and end in between.
        const bool ended = is_ready(process, StreamDescriptor::wait_read);
        reading = read_available(output.native_handle(), result, spec) && !ended;
    }
    if (!co_await wait_ready(process, StreamDescriptor::wait_read, deadline))
        co_return fail(ErrorCode::timeout, fmt::format("{} timed out", spec.argv[0]));
    result.status = group.reap();
    if (const std::string why = guard::take_start_error(child->errors); !why.empty())
        co_return fail(ErrorCode::not_found, fmt::format("cannot run {}", why));
    co_return result;
}

ChildSpec users_command(const Identity& identity, const std::string& command,
                        const std::vector<std::string>& arguments, std::vector<std::string> environment) {
    // The shell only finds the program; the words are as they stand.
    ChildSpec spec{.argv = {"/bin/sh", "-c", "exec \"$@\"", "sh"}, .environment = std::move(environment)};
    for (const auto& words : {split_command(command).value_or(std::vector{command}), arguments})
        spec.argv.insert(spec.argv.end(), words.begin(), words.end());
    if (may_enter(identity, ".")) spec.working_directory.clear();
    return spec;
}

std::vector<std::string> tool_environment(const Identity& identity, const std::vector<std::string>& extra) {
    std::vector<std::string> environment;
    for (char** variable = environ; *variable; ++variable)
        if (!starts_with_any(*variable,
                             {"PATRONI_", "PGHERD_", "PG", "HOME=", "USER=", "LOGNAME=", "NOTIFY_SOCKET="}))
            environment.emplace_back(*variable);
    environment.push_back("HOME=" + identity.home);
    environment.push_back("USER=" + identity.user);
    environment.push_back("LOGNAME=" + identity.user);
    // The guard spares processes that a user's command leaves running when PostgreSQL ends
    // (postgres/guard/protocol.h).
    environment.push_back(fmt::format("{}=", guard::kFdVariable));
    for (const std::string& variable : extra) {
        const std::string name = variable.substr(0, variable.find('=') + 1);
        std::erase_if(environment, [&](const std::string& former) { return former.starts_with(name); });
        environment.push_back(variable);
    }
    return environment;
}

std::vector<std::string> server_environment(const Identity& identity) {
    auto environment = tool_environment(identity, {});
    std::erase_if(environment,
                  [](const std::string& variable) { return variable.starts_with(guard::kFdVariable); });
    for (const char* name : {kOomFileVariable, kOomValueVariable})
        if (const char* value = std::getenv(name)) environment.push_back(fmt::format("{}={}", name, value));
    return environment;
}

namespace {

// Fails if they cannot be looked at now.
Result<std::vector<pid_t>> processes_with(const std::string& variable) {
    const auto processes = all_processes();
    if (processes.empty()) return fail("cannot list the processes on this machine");
    std::vector<pid_t> found;
    for (const auto& process : processes) {
        const auto environment = process_environment(process.pid);
        // A process that has just ended cannot be read. If this process can still read its own file, that was
        // the reason.
        if (!environment && environment.error().code == ErrorCode::failed)
            PGHERD_CHECK(read_file("/proc/self/environ"));
        if (environment && std::ranges::count(*environment, variable) > 0) found.push_back(process.pid);
    }
    return found;
}

}  // namespace

Async<void> end_processes_with(std::string variable) {
    const Instant deadline = after(std::chrono::seconds(5));
    while (true) {
        const auto left = processes_with(variable);
        if (left && left->empty()) co_return Status{};
        if (boottime_now() >= deadline) {
            if (!left) co_return std::unexpected(left.error());
            co_return fail(ErrorCode::conflict,
                           fmt::format("process {}, left over from an interrupted operation, did not exit",
                                       left->front()));
        }
        if (left)
            for (const pid_t pid : *left) ::kill(pid, SIGKILL);
        co_await pause_for(std::chrono::milliseconds(10));
    }
}

}  // namespace pgherd::postgres
