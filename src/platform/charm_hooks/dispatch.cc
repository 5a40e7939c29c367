#include "platform/charm_hooks/dispatch.h"

#include <cstdio>

#include <fmt/format.h>

#include "lib/base/environment.h"
#include "lib/eventloop/loop.h"
#include "platform/charm/delivery.h"
#include "platform/charm/gateway.h"
#include "platform/charm/hook.h"
#include "platform/charm/options.h"
#include "platform/charm_hooks/actions.h"
#include "platform/charm_hooks/hook_world.h"

namespace pgherd::juju {
namespace {

std::string variable(const Environment& environment, std::string_view name) {
    const auto found = environment.find(name);
    return found == environment.end() ? std::string() : found->second;
}

Status set_gateway_ports(HookTools& tools) {
    PGHERD_TRY(const Json options, tools.ask({"config-get"}));
    const bool open = options.is_object() && charm::wants_gateway(options.get_object());
    for (const int port : {charm::kGatewayPort, charm::kStandbyGatewayPort})
        PGHERD_CHECK(tools.run({open ? "open-port" : "close-port", fmt::format("{}/tcp", port)}));
    return {};
}

// Every new pod gets the hook `start`, and Juju repeats it until it has ended well. So the frequent hooks
// need no call for the ports.
Status run_event(HookWorld& world, HookTools& tools) {
    const std::string hook = world.variable("JUJU_HOOK_NAME");
    // Nobody uses this revision any more.
    if (const std::string revision = world.variable("JUJU_SECRET_REVISION"); hook == "secret-remove") {
        if (!revision.empty())
            PGHERD_CHECK(
                tools.run({"secret-remove", world.variable("JUJU_SECRET_ID"), "--revision", revision}));
        return {};
    }
    if (hook == "start" || hook == "config-changed") PGHERD_CHECK(set_gateway_ports(tools));
    if (hook == "start")
        for (const char* port : {"5432/tcp", "8008/tcp"}) PGHERD_CHECK(tools.run({"open-port", port}));
    return charm::run_hook(world);
}

}  // namespace

int dispatch_main(const std::vector<std::string>& args) {
    if (args.size() == 1 && args[0] == "config") {
        fmt::print("{}", charm::config_yaml());
        return 0;
    }
    const Environment environment = current_environment();
    if (variable(environment, "JUJU_CONTEXT_ID").empty()) {
        fmt::print(stderr,
                   "dispatch: Juju runs this program for the hooks of the charm. `dispatch config` prints "
                   "config.yaml\n");
        return 2;
    }
    // The unit is gone, and so is everything that it could be told.
    if (variable(environment, "JUJU_HOOK_NAME") == "remove") return 0;
    // The check for Kubernetes' sake. What the status goes by has a check of its own.
    if (variable(environment, "JUJU_PEBBLE_CHECK_NAME") == charm::kReadinessCheck) return 0;
    EventLoop loop;
    HookTools tools(environment);
    HookWorld world(environment, loop, tools);
    const std::string action = variable(environment, "JUJU_ACTION_NAME");
    const Status done = action.empty() ? run_event(world, tools) : run_action(action, world, tools);
    if (done) return 0;
    fmt::print(stderr, "{}\n", done.error().message);
    return 1;
}

}  // namespace pgherd::juju
