#include "gateway/main/gateway_main.h"

#include <csignal>
#include <cstdlib>
#include <mutex>

#include <fmt/format.h>

#include "gateway/main/gateway.h"
#include "lib/base/descriptor_limit.h"
#include "lib/command_line/argument_parser.h"
#include "lib/eventloop/log.h"
#include "lib/eventloop/signals.h"

namespace pgherd::gateway {
namespace {

constexpr const char* kGatewayFooter =
    "Each member's steward and the Kubernetes operator write this file and run the gateway themselves. Write "
    "your own to run one beside an application. The file is read again when it changes, and so are the files "
    "that it names. On SIGTERM, new connections are refused, and open sessions are served for "
    "gateway.linger.\n\n"
    "examples:\n"
    "  pgherd gateway /etc/pgherd/gateway.yml\n\n"
    "exit codes: 0 stopped by a signal, 1 the configuration prevents it from running, 2 usage error.";

class SharedLog final : public Log {
  public:
    explicit SharedLog(std::string name) : writer_(std::move(name)) {}
    void write(const LogEvent& event) override {
        const std::scoped_lock lock(mutex_);
        writer_.write(event);
    }

  private:
    std::mutex mutex_;
    LogWriter writer_;
};

int complain(const Error& error) {
    fmt::print(stderr, "pgherd gateway: {}\n", error.message);
    return 1;
}

}  // namespace

int gateway_main(const std::vector<std::string>& args) {
    std::string path;
    ArgumentParser parser("pgherd gateway",
                          "Relays client sessions to the primary or to the standbys, and moves them with "
                          "their state when a server stops in order.",
                          kGatewayFooter);
    parser.word("CONFIG", path, "the gateway's configuration file").required = true;
    if (const auto code = parser.read(args)) return *code;
    Result<Settings> settings = load_settings(path);
    if (!settings) return complain(settings.error());
    raise_descriptor_limit();  // each session needs two
    EventLoop loop;
    SharedLog log(settings->config.name + " gateway");
    Gateway gateway(loop, log, std::move(*settings), path);
    const Signals signals(loop, {SIGTERM, SIGINT, SIGHUP},
                          [&](int number) { number == SIGHUP ? gateway.reload() : gateway.shut_down(); });
    const Status outcome = gateway.run();
    // Threads may still be in the middle of a login or of a name lookup. The kernel closes their sockets.
    std::_Exit(outcome ? 0 : complain(outcome.error()));
}

}  // namespace pgherd::gateway
