#include "supervisor/daemon/enter.h"

#include <csignal>

#include <unistd.h>

namespace pgherd::supervisor {

Enter::Enter(const Runtime& runtime, const Options& options, std::function<void()> end)
    : runtime_(runtime), options_(options), end_(std::move(end)) {
    // The command waits until the default services have started.
    for (const auto& [id, change] : runtime_.tasks.changes().changes()) {
        if (change.kind != "autostart" || change.ready) continue;
        runtime_.tasks.wait_for_change(id, std::nullopt, scope_.bind([this](bool) { begin(); }));
        return;
    }
    runtime_.clock().post(scope_.bind([this] { begin(); }));
}

void Enter::begin() {
    ProcessOptions options;
    options.command = {"/proc/self/exe", "supervisor"};
    options.command.insert(options.command.end(), options_.inner.begin(), options_.inner.end());
    options.environment = runtime_.environment;
    options.environment.insert_or_assign("PEBBLE", options_.directory);
    options.environment.insert_or_assign("PEBBLE_SOCKET", options_.socket);
    options.standard_input = STDIN_FILENO;
    options.standard_output = STDOUT_FILENO;
    options.standard_error = STDERR_FILENO;
    const Result<int> pid = runtime_.processes.start(options, scope_.bind([this](int code) { ended(code); }));
    if (!pid) {
        runtime_.log.error("enter", pid.error().message);
        return ended(1);
    }
    // The command has a process group of its own. It can read from the terminal only as the foreground group.
    if (::isatty(STDIN_FILENO) != 0) {
        std::signal(SIGTTOU, SIG_IGN);
        static_cast<void>(::tcsetpgrp(STDIN_FILENO, *pid));
    }
}

void Enter::ended(int code) {
    if (::isatty(STDIN_FILENO) != 0) static_cast<void>(::tcsetpgrp(STDIN_FILENO, ::getpgrp()));
    const std::string& command = options_.inner.front();
    if (code == 0 && (command == "start" || command == "stop")) return;
    exit_code_ = code;
    end_();
}

}  // namespace pgherd::supervisor
