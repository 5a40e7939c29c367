#include "supervisor/daemon/daemon.h"

#include <algorithm>

#include <fmt/format.h>
#include <unistd.h>

#include "lib/base/files.h"
#include "lib/base/text.h"
#include "lib/json/yaml.h"
#include "supervisor/daemon/envelope.h"
#include "supervisor/daemon/layer_directory.h"
#include "supervisor/logs/forward_format.h"
#include "supervisor/logs/outputs.h"
#include "supervisor/plan/layer_yaml.h"
#include "supervisor/plan/plan.h"
#include "supervisor/plan/texts.h"

namespace pgherd::supervisor {

using namespace supervise;

namespace {

constexpr auto kPruneEvery = std::chrono::minutes(10);
constexpr auto kForwardLimit = std::chrono::seconds(3);  // for the last lines, when services have ended
constexpr auto kStopReserve = std::chrono::milliseconds(5100);  // beyond the longest kill-delay
constexpr Duration kLongestStop = std::chrono::hours(24 * 365);

// Clients take a new id as a restart of the container. As PID 1 the supervisor starts with its container, so
// each start makes a new id. Otherwise it is the id of the machine's boot.
std::string find_boot_id() {
    const char* path = ::getpid() == 1 ? "/proc/sys/kernel/random/uuid" : "/proc/sys/kernel/random/boot_id";
    return std::string(trim(read_file(path).value_or("")));
}

}  // namespace

Daemon::Daemon(EventLoop& loop, Options options, Log& log)
    : options_(std::move(options)),
      info_{.boot_id = find_boot_id(), .version = options_.version},
      keeper_(books_, info_.boot_id, log),
      tasks_(loop.clock(), books_, keeper_),
      processes_(loop, Processes::Orphans::adopt),
      runtime_{loop, log, processes_, tasks_, books_.layers.plan(), current_environment()},
      logs_(loop),
      forwarding_(loop, logs_, log),
      services_(runtime_, logs_, options_.end_services_with_us,
                [this](int code, std::string_view why) { shut_down(code, why); }),
      checks_(runtime_, services_),
      requests_(runtime_, services_, checks_),
      files_(loop),
      execs_(runtime_) {
    if (options_.verbose) logs_.add_output(std::make_shared<StandardOutputLog>(loop));
}

// Each endpoint gets the parts that it serves.
std::vector<Route> Daemon::routes() {
    const auto plan_text = [this]() -> const std::string& {
        if (plan_answer_.empty()) plan_answer_ = sync_answer(Json(plan_yaml(runtime_.plan))).body;
        return plan_answer_;
    };
    const auto add = [this](Layer layer, bool combine, bool inner) {
        return add_layer(std::move(layer), combine, inner);
    };
    std::vector<Route> all;
    for (const auto& routes :
         {system_routes(info_, checks_), service_routes(runtime_.plan, services_, requests_),
          change_routes(tasks_), notice_routes(tasks_), check_routes(checks_), plan_routes(plan_text, add),
          files_routes(files_, runtime_.loop.random()), exec_routes(runtime_, execs_), log_routes(logs_),
          identity_routes(books_.identities, keeper_),
          metrics_routes(runtime_.plan, services_, checks_, logs_)})
        all.insert(all.end(), routes.begin(), routes.end());
    return all;
}

Status Daemon::prepare() {
    PGHERD_TRY(server_, ApiServer::listen(runtime_.loop, options_.socket, options_.http,
                                          std::make_shared<Router>(runtime_, books_.identities, routes())));
    info_.http_address = server_->http_address();
    PGHERD_TRY(LayerDirectory found, read_layer_directory(options_.directory + "/layers"));
    for (const std::string& warning : found.warnings) runtime_.log.warning("layers", warning);
    PGHERD_CHECK(books_.layers.load(std::move(found.layers)));
    if (options_.persist) keeper_.restore(options_.directory + "/.pgherd.state");
    if (!options_.arguments.empty()) PGHERD_CHECK(books_.layers.set_service_arguments(options_.arguments));
    if (!options_.identities.empty()) PGHERD_CHECK(read_identities());
    const WallTime now = runtime_.clock().wall();
    books_.changes.give_up_unfinished(now);
    books_.changes.prune(now);
    books_.notices.prune(now);
    keeper_.begin();
    return {};
}

void Daemon::start() {
    plan_changed();
    if (!options_.hold && !default_services(runtime_.plan).empty())
        if (const auto change = requests_.autostart(); !change)
            runtime_.log.error("autostart", change.error().message);
    prune_later();
    tasks_.settle();
}

void Daemon::prune_later() {
    Clock& clock = runtime_.clock();
    prune_timer_ = clock.call_at(clock.now() + kPruneEvery, [this] {
        books_.changes.prune(runtime_.clock().wall());
        books_.notices.prune(runtime_.clock().wall());
        tasks_.settle();
        prune_later();
    });
}

// --- layers and identities

Status Daemon::add_layer(Layer layer, bool combine, bool inner) {
    const std::string label = layer.label;
    PGHERD_CHECK(combine ? books_.layers.combine_with(std::move(layer), inner)
                         : books_.layers.append(std::move(layer), inner));
    for (const Layer& each : books_.layers.layers())
        if (each.label == label) keeper_.keep_layer(each);
    plan_changed();
    return {};
}

void Daemon::plan_changed() {
    plan_answer_.clear();
    plan_answer_.shrink_to_fit();
    services_.listing.clear();
    forwarding_.set_targets(forward_targets());
    checks_.plan_changed();
}

// The log targets of the plan. A label takes its variables from the environment of each service.
std::map<std::string, ForwardTarget> Daemon::forward_targets() const {
    std::map<std::string, ForwardTarget> targets;
    for (const auto& [name, target] : runtime_.plan.log_targets) {
        ForwardTarget& forward = targets[name];
        forward.type = target.type;
        forward.location = target.location;
        for (const auto& [service, planned] : runtime_.plan.services) {
            if (!target.wants(service)) continue;
            LogLabels& labels = forward.services[service];
            if (target.labels.empty()) continue;
            const Environment environment = runtime_.environment_of(planned);
            for (const auto& [label, text] : target.labels) labels[label] = expand_label(text, environment);
        }
    }
    return targets;
}

Status Daemon::read_identities() {
    const auto complain = [&](std::string_view why) {
        return fail(ErrorCode::invalid,
                    fmt::format("cannot read identities from {}: {}", options_.identities, why));
    };
    PGHERD_TRY(const std::string text, read_file(options_.identities));
    const auto document = read_yaml(text, options_.identities);
    if (!document) return complain(document.error().message);
    for (const std::string& flaw : document->flaws) runtime_.log.warning("identities", flaw);
    const JsonObject* root = document->json.if_object();
    const Json* inner = root ? root->if_contains("identities") : nullptr;
    if (!inner || !inner->is_object()) return complain("it must have the key \"identities\" with a mapping");
    const auto input = parse_identities(inner->get_object());
    if (!input) return complain(input.error().message);
    if (const Status done = books_.identities.replace(*input); !done) return complain(done.error().message);
    return {};
}

// --- the end

void Daemon::shut_down(int code, std::string_view why) {
    if (std::exchange(stopping_, true)) return;
    exit_code_ = code;
    runtime_.log.info("stopping", fmt::format("Exiting with code {}: {}", code, why));
    // This may be called from inside a service's event, which has to end first.
    runtime_.clock().post(scope_.bind([this] { stop_services(); }));
}

void Daemon::stop_services() {
    checks_.stop_all();
    execs_.end_all();
    books_.changes.hold_waiting(runtime_.clock().wall());
    std::vector<ChangeId> commands;
    for (const auto& [id, change] : books_.changes.changes())
        if (!change.ready && change.kind == "exec") commands.push_back(id);
    for (const ChangeId id : commands) static_cast<void>(tasks_.abort(id, "the supervisor is stopping"));
    tasks_.settle();
    const auto change = requests_.stop_all();
    if (!change) return finish_shut_down();
    Duration longest{};
    for (const std::string& name : services_.all_running())
        longest = std::max(longest, services_.find(name)->machine.started_with()->effective_kill_delay());
    // Services may have to be stopped one after the other.
    const auto count =
        std::max<Duration::rep>(static_cast<Duration::rep>(books_.changes.find(*change)->tasks.size()), 1);
    tasks_.wait_for_change(*change, std::min(longest, kLongestStop / count) * count + kStopReserve,
                           [this](bool) { finish_shut_down(); });
    tasks_.settle();
}

void Daemon::finish_shut_down() {
    logs_.take_rest();
    forwarding_.finish(kForwardLimit, scope_.bind([this] {
        keeper_.keep_end();
        keeper_.save(runtime_.clock().now());
        if (end_) end_(exit_code_);
    }));
}

}  // namespace pgherd::supervisor
