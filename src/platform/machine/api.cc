#include "platform/machine/api.h"

#include <filesystem>

#include <fmt/format.h>

#include "cluster/patroni/agent_config.h"
#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/eventloop/spawn.h"
#include "lib/json/fields.h"
#include "platform/machine/requirements.h"
#include "platform/roster/key_change.h"
#include "platform/roster/render.h"
#include "platform/roster/token.h"
#include "platform/systemd/render_machine.h"

namespace pgherd::machine {
namespace {

Status consider(Roster& roster, const Application& application) {
    PGHERD_CHECK(check_token(roster, application.secret, wall_now()));
    if (application.machine.witness && !roster.own_etcd)
        return invalid("this cluster uses an external etcd, so it has no use for a witness");
    return admit(roster, application.machine);
}

void add_ports(std::vector<Endpoint>& ports, const Entry& entry, bool etcd) {
    for (const std::uint16_t port : cluster_ports(!entry.witness, etcd))
        ports.push_back({entry.address, port});
}

Async<Requirements> requirements_for(Keeper& keeper, Application application) {
    PGHERD_CO_CHECK(co_await keeper.update([&](Roster trial) { return consider(trial, application); }));
    if (!keeper.care()) co_return fail("the cluster is not initialized yet");
    const Home home = keeper.home();
    Requirements requirements = requirements_of(*keeper.care());
    if (!application.machine.witness) {
        PGHERD_CO_TRY(const AgentConfig agent, load_agent_config(kMachineAgentFile, {}));
        PGHERD_CO_CHECK(co_await add_server_requirements(agent, requirements));
    }
    std::vector<Endpoint> own, &open = requirements.open_ports;
    requirements.own_etcd = home.roster.own_etcd;
    if (home.roster.own_etcd) {
        PGHERD_CO_TRY(requirements.etcd, co_await etcd_version());
    } else {
        open = home.store.endpoints;
    }
    for (const Entry& entry : home.roster.machines)
        if (entry.joined && state_of(keeper.states(), entry.name)) add_ports(open, entry, entry.seated);
    for (const Endpoint& port : co_await closed_among(open)) std::erase(open, port);
    add_ports(own, application.machine, home.roster.own_etcd);
    requirements.closed_ports = co_await closed_among(own);
    co_return requirements;
}

// The files are read at each admission, because an administrator may have changed a password.
Status add_credentials(Admission& admission) {
    std::vector<std::string> paths;
    for (const char* name : kMachineSecrets) paths.push_back(fmt::format("{}/{}", kMachineSecretsDir, name));
    for (const std::filesystem::path& file : entries_of(kPasswordsDir)) paths.push_back(file);
    PGHERD_TRY(const AgentConfig agent, load_agent_config(kMachineAgentFile, {}));
    admission.internal_backup_tls = text_in(object_or_empty(agent.document, "steward"), "backup_ca_file") ==
                                    tls_files_in(kInternalTlsDir).ca_file;
    if (!admission.roster.own_etcd) {
        const StoreConfig& store = agent.store;
        admission.etcd = {
            .endpoints = store.endpoints,
            .https = store.https,
            .tls = store.tls,
            .username = store.username,
            .password_file = text_in(object_or_empty(agent.document, "etcd3"), "password_file")};
        paths.insert(paths.end(), {store.tls.ca_file, store.tls.cert_file, store.tls.key_file,
                                   admission.etcd.password_file});
        std::erase(paths, "");
    }
    for (const std::string& path : paths) {
        PGHERD_TRY(const std::string content, read_file(path));
        admission.files[path] = base64_encode(content);
    }
    // This member may not have written the newest ones yet.
    for (const auto& [name, password] : admission.roster.keys.passwords)
        admission.files[fmt::format("{}/{}", kMachineSecretsDir, name)] = base64_encode(password + "\n");
    return {};
}

Async<Admission> admission_for(Keeper& keeper, Application application) {
    PGHERD_CO_CHECK(co_await keeper.update([&](Roster& roster) { return consider(roster, application); }));
    Admission admission{keeper.home().identity.cluster, keeper.home().roster, own_etcd_store()};
    PGHERD_CO_TRY(const auto sandbox, read_if_there(kSandboxDropIn));
    admission.sandbox = application.machine.witness || !trim(sandbox.value_or("")).empty();
    if (!application.machine.witness) PGHERD_CO_CHECK(add_credentials(admission));
    co_return admission;
}

Async<std::string> answer_applicant(Log& log, Keeper& keeper, const HttpRequest& request) {
    PGHERD_CO_TRY(const Application application, parse_as<Application>(request.body));
    // The local copy comes first, so that strangers cause no load on etcd.
    if (const Status known = check_token(keeper.home().roster, application.secret, wall_now()); !known) {
        log.warning("join-refused",
                    fmt::format("refused an invalid or expired token from {}", request.peer_address));
        co_return std::unexpected(known.error());
    }
    if (request.path == "/requirements") {
        PGHERD_CO_TRY(const Requirements requirements, co_await requirements_for(keeper, application));
        co_return write_json(requirements);
    }
    PGHERD_CO_TRY(const Admission admission, co_await admission_for(keeper, application));
    log.info("machine-admitted",
             fmt::format("admitted {} from {}", application.machine.name, request.peer_address));
    co_return write_json(admission);
}

Async<std::string> answer_request(Log& log, Keeper& keeper, const HttpRequest& request) {
    const std::string route = request.method + " " + request.path;
    if (route == "GET /hello")
        co_return write_json(Hello{keeper.home().identity.cluster.ca, unix_seconds(wall_now())});
    if (route == "POST /standing") {
        PGHERD_CO_TRY(const Inquiry inquiry, parse_as<Inquiry>(request.body));
        co_return write_json(standing_of(inquiry, keeper.home().roster, keeper.home().identity.cluster));
    }
    if (route == "POST /requirements" || route == "POST /join")
        co_return co_await answer_applicant(log, keeper, request);
    if (!request.client_certificate) co_return fail(ErrorCode::denied, "a machine's certificate is required");
    if (route == "GET /state") co_return write_json(keeper.state());
    if (route == "GET /roster") co_return write_json(keeper.home().roster);
    if (route == "POST /keys") {
        PGHERD_CO_TRY(const ClusterKeys keys, parse_as<ClusterKeys>(request.body));
        PGHERD_CO_CHECK(keeper.receive_keys(keys));
        co_return write_json(keeper.state());
    }
    if (route != "POST /roster") co_return invalid("no such route");
    PGHERD_CO_TRY(const Roster roster, parse_as<Roster>(request.body));
    PGHERD_CO_CHECK(keeper.accept(roster));
    co_return write_json(keeper.state());
}

asio::awaitable<void> serve(Log& log, Keeper& keeper, HttpRequest request,
                            std::move_only_function<void(HttpResponse)> respond) {
    auto body = co_await answer_request(log, keeper, request);
    if (body) co_return respond({.body = std::move(*body)});
    const ErrorCode code = body.error().code;
    const bool refused =
        code == ErrorCode::denied || code == ErrorCode::invalid || code == ErrorCode::conflict;
    respond({.status = refused ? 403 : 503, .body = body.error().message, .content_type = "text/plain"});
}

}  // namespace

HttpHandler machine_api(EventLoop& loop, Log& log, Keeper& keeper) {
    return [&](HttpRequest request, std::move_only_function<void(HttpResponse)> respond) {
        spawn(loop, serve(log, keeper, std::move(request), std::move(respond)));
    };
}

}  // namespace pgherd::machine
