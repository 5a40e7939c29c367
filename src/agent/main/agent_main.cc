// `pgherd agent CONFIG.yml`: checks the configuration, then becomes the guard, which starts the brain.
//
// A configuration that cannot be understood ends the program before anything is touched.
#include "agent/main/agent_main.h"

#include <cstdlib>

#include <fmt/format.h>

#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/agent_config_flaws.h"
#include "cluster/patroni/dynamic_config.h"
#include "lib/base/process_info.h"
#include "lib/command_line/argument_parser.h"
#include "lib/eventloop/loop.h"
#include "postgres/guard/guard.h"
#include "postgres/server/local_postgres.h"

namespace pgherd::app {
namespace {

constexpr const char* kFooter =
    "The file has the format of patroni.yml, and PATRONI_* variables override it. Its section etcd3, "
    "kubernetes "
    "or sqlite says where\nthe cluster's state is stored.\n"
    "\nexamples:\n"
    "  pgherd agent /etc/pgherd/member.yml\n"
    "  pgherd agent --validate-config /etc/pgherd/member.yml\n"
    "\nsignals: SIGTERM stops PostgreSQL and the agent, SIGHUP reloads the file.\n"
    "exit codes: 0 clean shutdown, 1 the configuration or the store prevents it from running, 2 wrong usage.";

guard::WatchdogMode watchdog_mode(WatchdogConfig::Mode mode) {
    switch (mode) {
        case WatchdogConfig::Mode::off: return guard::WatchdogMode::off;
        case WatchdogConfig::Mode::automatic: return guard::WatchdogMode::automatic;
        case WatchdogConfig::Mode::required: return guard::WatchdogMode::required;
    }
    return guard::WatchdogMode::off;
}

// What a running agent would say in its log.
void warn_of_parameters(const AgentConfig& config) {
    EventLoop loop;
    const auto dynamic = parse_dynamic_config(config.bootstrap.dcs);
    const auto refused = postgres::refused_parameters(loop, config, dynamic.value_or(DynamicConfig{}));
    if (!refused) return fmt::print("the parameters were not checked: {}\n", refused.error().message);
    for (const auto& [name, why] : *refused)
        fmt::print("PostgreSQL will run without the parameter {}: {}\n", name, why);
}

}  // namespace

int agent_main(const std::vector<std::string>& args) {
    std::string path;
    bool validate = false;
    ArgumentParser parser(
        "pgherd agent",
        "Runs one member of a cluster: starts PostgreSQL, watches it, and elects the primary with the other "
        "members.",
        kFooter);
    parser.word("CONFIG", path, "configuration file, or a directory of *.yml files").otherwise =
        "the variable PATRONI_CONFIGURATION";
    parser.flag("--validate-config", validate, "only check the configuration");
    if (const auto code = parser.read(args)) return *code;
    auto config = load_agent_config(path, current_environment());
    if (!config) {
        const bool named = !path.empty() || std::getenv("PATRONI_CONFIGURATION") != nullptr;
        fmt::print(stderr, "pgherd agent: {}{}\n", config.error().message,
                   named ? "" : "; no configuration file was given, see `pgherd agent --help`");
        return 1;
    }
    const std::vector<std::string> flaws = agent_config_flaws(path, current_environment());
    for (const std::string& flaw : flaws)
        fmt::print(stderr, "pgherd agent: {}{}\n", validate ? "" : "warning: ", flaw);
    for (const std::string& warning : password_file_warnings(*config))
        fmt::print(stderr, "pgherd agent: warning: {}\n", warning);
    if (validate && !flaws.empty()) return 1;
    if (validate) {
        fmt::print("{}: the configuration of member {} of cluster {} is good\n", config->source,
                   config->name.text(), config->scope);
        if (config->document.contains("etcd")) fmt::print("{}\n", kEtcdSection);
        warn_of_parameters(*config);
        return 0;
    }
    guard::GuardOptions options;
    options.name = config->name.text();
    options.program = "/proc/self/exe";  // is the same program even if its file has been replaced
    options.brain = {"pgherd", "brain", options.name, path};
    options.watchdog = watchdog_mode(config->watchdog.mode);
    options.watchdog_device = config->watchdog.device;
    name_process("guard");
    return guard::run_guard(options);
}

}  // namespace pgherd::app
