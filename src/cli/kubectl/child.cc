#include "cli/kubectl/child.h"

#include <csignal>
#include <thread>

#include <fmt/format.h>
#include <sys/wait.h>

#include "lib/base/files.h"
#include "lib/base/memory_file.h"
#include "lib/base/text.h"
#include "lib/process/start_process.h"

namespace pgherd::kubectl {
namespace {

constexpr Duration kStartPatience = std::chrono::seconds(10);
constexpr Duration kLookForLine = std::chrono::milliseconds(5);

}  // namespace

std::string path_of(const Descriptor& file) {
    return fmt::format("/proc/self/fd/{}", file.get());
}

Result<std::unique_ptr<Child>> Child::start(const KubectlOptions& options, std::vector<std::string> words) {
    words.insert(words.begin(), "kubectl");
    if (!options.name_space.empty()) words.push_back("--namespace=" + options.name_space);
    if (!options.context.empty()) words.push_back("--context=" + options.context);
    if (!options.kubeconfig.empty()) words.push_back("--kubeconfig=" + options.kubeconfig);
    PGHERD_TRY(Descriptor output, memory_file(""));
    PGHERD_TRY(Descriptor errors, memory_file(""));
    PGHERD_TRY(const int pid, start_process({.command = std::move(words),
                                             .environment = current_environment(),
                                             .standard_output = output.get(),
                                             .standard_error = errors.get(),
                                             .new_session = true,
                                             .parent_death_signal = SIGKILL}));
    return std::make_unique<Child>(pid, std::move(output), std::move(errors));
}

// Its group may have a program that fetches credentials.
Child::~Child() {
    ::kill(-pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
}

// It is not reaped here, so that its id stays its own.
bool Child::running() const {
    siginfo_t ended{};
    return ::waitid(P_PID, static_cast<id_t>(pid_), &ended, WEXITED | WNOHANG | WNOWAIT) == 0 &&
           ended.si_signo == 0;
}

std::string Child::complaint() const {
    const std::string text = read_file(path_of(errors_)).value_or("");
    std::string_view last = trim(text);
    last.remove_prefix(last.rfind('\n') + 1);
    if (last.starts_with("error: ")) last.remove_prefix(last.find(' ') + 1);
    return std::string(last);
}

Result<std::string> Child::first_line() {
    for (const Instant deadline = boottime_now() + kStartPatience; boottime_now() < deadline;) {
        const bool ended = !running();
        PGHERD_TRY(const std::string output, read_file(path_of(output_)));
        if (const std::size_t end = output.find('\n'); end != std::string::npos) return output.substr(0, end);
        if (ended) return fail(ErrorCode::unavailable, "kubectl: " + complaint());
        std::this_thread::sleep_for(kLookForLine);
    }
    const std::string said = complaint();
    return fail(ErrorCode::timeout,
                fmt::format("kubectl did not respond within {}{}", to_text(kStartPatience),
                            said.empty() ? "" : "; its output: " + said));
}

}  // namespace pgherd::kubectl
