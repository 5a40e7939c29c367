#include "platform/machine/service.h"

#include <csignal>

#include <fmt/format.h>
#include <unistd.h>

#include "cluster/model/dispensable.h"
#include "cluster/patroni/records.h"
#include "cluster/store_etcd/store_etcd.h"
#include "lib/base/oom_score.h"
#include "lib/base/service_manager.h"
#include "lib/command_line/argument_parser.h"
#include "lib/eventloop/log.h"
#include "lib/eventloop/run.h"
#include "lib/eventloop/signals.h"
#include "lib/eventloop/spawn.h"
#include "lib/http/server.h"
#include "platform/machine/api.h"
#include "platform/machine/certificates.h"

namespace pgherd::machine {
namespace {

constexpr Duration kLongestHandover = std::chrono::seconds(4);  // the supervisor allows 5 s
constexpr std::size_t kLargestRoster = std::size_t{2} * 1024 * 1024;

// etcd must run even while another program has the port. When the trusted CAs change, the server starts anew,
// which ends the connections of those that it no longer trusts.
asio::awaitable<void> keep_listening(EventLoop& loop, Log& log, Keeper& keeper,
                                     std::unique_ptr<HttpServer>& server) {
    const HttpServerOptions options{.listen = {keeper.home().identity.self.address, kServicePort},
                                    .tls = tls_files_in(kInternalTlsDir),
                                    .verify_client = "optional",
                                    .max_body = kLargestRoster};
    for (bool told = false;;) {
        server.reset();
        auto opened = HttpServer::listen(loop, options, machine_api(loop, log, keeper));
        report_status(opened ? "" : "FAILED: " + opened.error().message);
        if (opened) {
            server = std::move(*opened);
            co_await keeper.certificates_rewritten().wait();
            continue;
        }
        if (!std::exchange(told, true)) log.error("machine-trouble", opened.error().message + "; retrying");
        co_await pause_for(std::chrono::seconds(1));
    }
}

bool has_running_leader(const Snapshot& snapshot) {
    const auto lock = snapshot.records.find("leader");
    if (lock == snapshot.records.end()) return false;
    const auto record = snapshot.records.find("members/" + lock->second.value);
    if (record == snapshot.records.end()) return false;
    const auto leader = parse_member(MemberName(lock->second.value), record->second.value);
    return leader && serves_as_leader(*leader);
}

Status run_service() {
    give_up_oom_protection();
    PGHERD_TRY(Home home, load_home());
    const std::string scope = home.identity.cluster.scope;
    // A crash may have left a certificate beside another's key.
    PGHERD_CHECK(tend_internal_certificate(home.identity));
    EventLoop loop;
    LogWriter log(home.identity.self.name + " machine");
    // The agent is about to start, and should not have to wait for etcd to get a valid certificate.
    if (const auto renewed = renew_member_certificate(home.roster.ca, home.identity.self); !renewed)
        log.warning("machine-trouble", renewed.error().message);
    PGHERD_TRY(Registry registry, Registry::open(loop, home));
    PGHERD_TRY(auto config, open_etcd_store(loop, home.store, agents_prefix(scope) + "config"));
    Keeper keeper(loop, log, home, std::move(registry), std::move(config));
    std::unique_ptr<HttpServer> server;
    spawn(loop, keep_listening(loop, log, keeper, server));
    keeper.start();
    PGHERD_TRY(const auto agents, open_etcd_store(loop, home.store, agents_prefix(scope)));
    std::unique_ptr<Watch> handover;
    Timer limit;
    // The agent has stopped before this service, and etcd stops after it. etcd drops writes while it passes
    // on its own leadership, so it stays until the agent's successor has been promoted.
    const Signals signals(loop, {SIGTERM, SIGINT}, [&](int) {
        if (!keeper.state().votes || keeper.home().roster.members().size() < 2) return loop.stop();
        limit = loop.clock().call_at(after(kLongestHandover), [&] { loop.stop(); });
        handover = agents->watch([&](const Result<SnapshotPtr>& snapshot) {
            if (!snapshot || has_running_leader(**snapshot)) loop.stop();
        });
    });
    run_to_the_end(loop);
    // The supervisor then stops all services, and the unit ends.
    if (keeper.removed() && current_environment().contains("PEBBLE_SOCKET")) ::kill(::getppid(), SIGTERM);
    return {};
}

// Also for a machine whose roster lists no other, because it may be an image from before they joined.
Status check_may_start() {
    const auto home = load_home();
    return home ? check_own_address(home->identity.self) : Status();
}

}  // namespace

int service_main(const std::vector<std::string>& args) {
    ArgumentParser parser("pgherd machine-service",
                          "Manages this machine's etcd, certificates and shared secrets.");
    bool check = false;
    parser.flag("--check", check, "only check that this machine has the address that its cluster knows");
    if (const auto code = parser.read(args)) return *code;
    const Status done = check ? check_may_start() : run_service();
    if (!done) fmt::print(stderr, "pgherd machine-service: {}\n", done.error().message);
    return done ? 0 : 1;
}

}  // namespace pgherd::machine
