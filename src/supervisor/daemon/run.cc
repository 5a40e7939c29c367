#include "supervisor/daemon/run.h"

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>

#include <fmt/format.h>
#include <malloc.h>
#include <unistd.h>

#include "lib/base/service_manager.h"
#include "lib/eventloop/log.h"
#include "lib/eventloop/loop.h"
#include "lib/eventloop/signals.h"
#include "supervisor/daemon/daemon.h"
#include "supervisor/daemon/enter.h"
#include "supervisor/daemon/layer_directory.h"
#include "supervisor/daemon/notify.h"
#include "supervisor/daemon/options.h"
#include "supervisor/daemon/unit_status.h"
#include "supervisor/logs/outputs.h"
#include "supervisor/plan/plan.h"

namespace pgherd::supervisor {
namespace {

constexpr std::string_view kUsage =
    "usage: pgherd supervisor run [OPTIONS]\n"
    "       pgherd supervisor enter [OPTIONS] [COMMAND…]\n\n"
    "Runs services defined by layers, in the foreground, and serves Pebble's API on a unix socket.\n\n"
    "  --create-dirs       create $PEBBLE and its layers directory if they do not exist\n"
    "  --hold              do not start the default services\n"
    "  --http ADDRESS      also serve health and metrics on TCP, such as \":4000\"\n"
    "  --verbose, -v       copy the services' output to standard output\n"
    "  --log-dir DIR       also write the services' output to DIR/SERVICE.log\n"
    "  --log-size SIZE     rotate a log file at this size (10M)\n"
    "  --log-keep COUNT    number of rotated files to keep per service (5)\n"
    "  --args SVC WORD… ;  replace the default arguments of a service; may be repeated\n"
    "  --identities FILE   who may use the API, as YAML\n"
    "  --run               (enter) start the default services before the command\n\n"
    "$PEBBLE is the directory (/var/lib/pebble/default), $PEBBLE_SOCKET the socket (.pebble.socket in "
    "it).\n\n"
    "examples:\n"
    "  PEBBLE=/srv/demo pgherd supervisor run --create-dirs   then: pgherd supervisor add, start, services, "
    "logs\n"
    "  pgherd supervisor run --log-dir /var/log/services      also writes the output to files\n"
    "  pgherd supervisor enter exec -- id                     runs one command with a temporary "
    "supervisor\n\n"
    "exit codes: 0 clean shutdown, 10 a service's or 11 a check's `shutdown`, 1 it could not run; enter "
    "exits\n"
    "with the command's exit code.\n";

// One thread does nearly all the work, so one heap is enough. Freed memory goes back to the system early.
void keep_heap_small() {
    ::mallopt(M_ARENA_MAX, 1);
    ::mallopt(M_TRIM_THRESHOLD, 256 * 1024);
    ::mallopt(M_MMAP_THRESHOLD, 256 * 1024);
}

class NoLog final : public Log {
  public:
    void write(const LogEvent&) override {}
};

// Whether the supervisor keeps silent, so that only the output of the inner command is seen.
bool is_quiet(const Options& options) {
    return options.enter && !options.inner.empty() && options.inner[0] != "start" &&
           options.inner[0] != "stop" && options.inner[0] != "run";
}

Status make_log_directory(const std::string& path) {
    std::error_code error;
    std::filesystem::create_directories(path, error);
    if (!error && ::access(path.c_str(), W_OK | X_OK) != 0) error.assign(errno, std::generic_category());
    if (error) return fail(fmt::format("cannot write log files in {}: {}", path, error.message()));
    return {};
}

std::unique_ptr<UnitStatus> report_to(const std::string& manager, Daemon& daemon, Descriptor socket) {
    const Runtime& runtime = daemon.runtime();
    auto status = std::make_unique<UnitStatus>(
        runtime.loop, daemon.services(), manager, std::move(socket),
        daemon.options().hold ? std::vector<std::string>() : supervise::default_services(runtime.plan));
    const auto started = [manager, &daemon](bool well) {
        if (well)
            notify_manager(manager.c_str(), "READY=1");
        else
            daemon.shut_down(1, "no service could be started");
    };
    if (current_environment()["PGHERD_REQUIRE_SERVICE"] == "1")
        status->when_started(started);
    else
        started(true);
    return status;
}

Result<int> run(Options options) {
    PGHERD_CHECK(prepare_directory(options.directory, options.create_directories, options.copy_once));
    const std::string manager = current_environment()["NOTIFY_SOCKET"];
    PGHERD_TRY(Descriptor status_socket, manager.empty() ? Descriptor() : open_status_socket());
    EventLoop loop;
    LogWriter writer("supervisor");
    NoLog silence;
    Log& log = is_quiet(options) ? static_cast<Log&>(silence) : writer;
    const bool enter = options.enter && !options.inner.empty();
    if (enter && !options.enter_run) options.hold = true;
    Daemon daemon(loop, std::move(options), log);
    int exit_code = 0;
    daemon.on_end([&](int code) {
        exit_code = code;
        loop.stop();
    });
    // Signals that arrive before the loop runs are handled as soon as it does. PID 1 would ignore them
    // otherwise.
    const Signals signals(loop, {SIGTERM, SIGINT, SIGQUIT, SIGHUP}, [&](int number) {
        notify_manager(manager.c_str(), "STOPPING=1");
        daemon.shut_down(0, fmt::format("received signal {}", number));
    });
    PGHERD_CHECK(daemon.prepare());
    if (const Options& set = daemon.options(); !set.log_directory.empty()) {
        PGHERD_CHECK(make_log_directory(set.log_directory));
        daemon.logs().add_output(std::make_shared<RotatedLogFiles>(
            loop, LogFileOptions{set.log_directory, set.log_size, set.log_keep}, log));
    }
    daemon.start();
    std::unique_ptr<Enter> inner;
    if (enter)
        inner = std::make_unique<Enter>(daemon.runtime(), daemon.options(),
                                        [&] { daemon.shut_down(0, "the command has exited"); });
    const Watchdog watchdog(loop.clock(), manager);
    const auto status = manager.empty() ? nullptr : report_to(manager, daemon, std::move(status_socket));
    log.info("started", fmt::format("Started, listening on {}", daemon.options().socket));
    loop.run();
    notify_manager(manager.c_str(), "STOPPING=1");
    return inner && inner->exit_code() ? *inner->exit_code() : exit_code;
}

}  // namespace

std::string_view supervisor_help() {
    return kUsage;
}

int supervisor_main(const std::vector<std::string>& words, std::string_view version) {
    keep_heap_small();
    Result<Called> called = parse_options(words);
    if (!called) {
        fmt::print(stderr, "error: {}\n", called.error().message);
        return 1;
    }
    if (called->help) {
        fmt::print("{}", kUsage);
        return 0;
    }
    called->options.version = fmt::format("v{}", version);
    const Result<int> code = run(std::move(called->options));
    if (code) return *code;
    fmt::print(stderr, "error: cannot run daemon: {}\n", code.error().message);
    return 1;
}

}  // namespace pgherd::supervisor
