// `pgherd agent CONFIG.yml`: checks the configuration, then becomes the guard, which starts the brain.
//
// A configuration that cannot be understood, or with which an existing instance would lose its settings, ends
// the program before anything is touched.
#include "agent/main/agent_main.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/agent_config_flaws.h"
#include "cluster/patroni/dynamic_config.h"
#include "cluster/spec/cluster_document.h"
#include "lib/base/files.h"
#include "lib/base/priority.h"
#include "lib/base/process_info.h"
#include "lib/base/text.h"
#include "lib/command_line/argument_parser.h"
#include "lib/eventloop/loop.h"
#include "postgres/config/adoption.h"
#include "postgres/config/parameters.h"
#include "postgres/config/rendering.h"
#include "postgres/guard/guard.h"

namespace pgherd::app {
namespace {

constexpr const char* kFooter =
    "The file has the format of patroni.yml, and PATRONI_* variables override it. Its etcd3, kubernetes or "
    "sqlite section sets where\n"
    "the cluster's state is stored.\n\n"
    "examples:\n"
    "  pgherd agent /etc/pgherd/member.yml\n"
    "  pgherd agent --validate-config /etc/pgherd/member.yml\n\n"
    "signals: SIGTERM stops PostgreSQL and the agent, SIGHUP reloads the file.\n"
    "exit codes: 0 clean shutdown, 1 the configuration or the store prevents it from running, 2 usage error.";

guard::WatchdogMode watchdog_mode(WatchdogConfig::Mode mode) {
    switch (mode) {
        case WatchdogConfig::Mode::off: return guard::WatchdogMode::off;
        case WatchdogConfig::Mode::automatic: return guard::WatchdogMode::automatic;
        case WatchdogConfig::Mode::required: return guard::WatchdogMode::required;
    }
    return guard::WatchdogMode::off;
}

DynamicConfig first_dynamic_config(const AgentConfig& config) {
    return parse_dynamic_config(config.bootstrap.dcs).value_or(DynamicConfig{});
}

// Prints the obstacles if there are any.
bool may_take_instance(const AgentConfig& config) {
    const auto obstacles = postgres::obstacles_to_adoption(config, first_dynamic_config(config));
    if (!obstacles.empty())
        fmt::print(stderr, "pgherd agent: cannot take over {}; nothing was changed:\n  - {}\n",
                   config.postgres.data_dir, join(obstacles, "\n  - "));
    return obstacles.empty();
}

// What a running agent would say in its log, and the parameters for which only other places count.
void warn_of_parameters(const AgentConfig& config) {
    const DynamicConfig dynamic = first_dynamic_config(config);
    const auto shared = postgres::wanted_command_line(
        {.agent = config, .settings = postgres::user_settings(config.postgres, dynamic)});
    for (const auto& [written, value] : config.postgres.parameters) {
        const std::string name = to_lower(written);
        const auto found = shared.find(name);
        if (found != shared.end() && found->second == value) continue;
        if (postgres::belongs_to_pgherd(name))
            fmt::print("postgresql.parameters.{} has no effect: it is managed by pgherd\n", name);
        else if (found != shared.end())
            fmt::print(
                "postgresql.parameters.{} has no effect: it must be the same on all members, so set it in "
                "the dynamic configuration\n",
                name);
    }
    EventLoop loop;
    const auto refused = postgres::refused_parameters(loop, config, dynamic);
    if (!refused) return fmt::print("the parameters were not checked: {}\n", refused.error().message);
    for (const auto& [name, why] : *refused)
        fmt::print("PostgreSQL will run without parameter {}: {}\n", name, why);
}

// Debian's postgresql.service starts each cluster that has "auto" in this file, whoever leads by then.
void warn_of_debians_service(const AgentConfig& config) {
    const std::string file = config.postgres.config_dir + "/start.conf";
    for (const std::string& line : split(read_file(file).value_or(""), '\n'))
        if (trim(line) == "auto")
            fmt::print(
                "{} is set to auto, so postgresql.service may start a second primary at boot; change it to "
                "manual\n",
                file);
}

// Gives the exit code.
int validate_config(const AgentConfig& config, const std::vector<Remark>& remarks) {
    for (const Remark& remark : remarks)
        if (remark.serious) fmt::print(stderr, "pgherd agent: {}\n", remark.text);
    const bool good = may_take_instance(config) && std::ranges::none_of(remarks, &Remark::serious);
    if (good)
        fmt::print("{}: the configuration of member {} of cluster {} is valid\n", config.source,
                   config.name.text(), config.scope);
    for (const Remark& remark : remarks)
        if (!remark.serious) fmt::print("{}\n", remark.text);
    if (const auto care = read_care(config.bootstrap.dcs); !care)
        fmt::print("bootstrap.dcs: {}\n", care.error().message);
    warn_of_debians_service(config);
    warn_of_parameters(config);
    return good ? 0 : 1;
}

}  // namespace

void log_remarks(const std::string& path, Log& log) {
    std::vector<Remark> remarks;
    static_cast<void>(load_agent_config(path, current_environment(), &remarks));
    for (const Remark& remark : remarks) log.warning("configuration", remark.text);
}

int agent_main(const std::vector<std::string>& args) {
    std::string path;
    bool validate = false;
    ArgumentParser parser(
        "pgherd agent",
        "Runs one member of a cluster: starts PostgreSQL, watches it, and elects the primary with the other "
        "members.",
        kFooter);
    parser.word("CONFIG", path, "configuration file, or a directory of *.yml files").otherwise =
        "the PATRONI_CONFIGURATION environment variable";
    parser.flag("--validate-config", validate, "only check the configuration");
    if (const auto code = parser.read(args)) return *code;
    std::vector<Remark> remarks;
    auto config = load_agent_config(path, current_environment(), validate ? &remarks : nullptr);
    if (!config) {
        const bool named = !path.empty() || std::getenv("PATRONI_CONFIGURATION") != nullptr;
        fmt::print(stderr, "pgherd agent: {}{}\n", config.error().message,
                   named ? "" : "; no configuration file specified, see `pgherd agent --help`");
        return 1;
    }
    if (const auto increment = nice_increment(); !increment) {
        fmt::print(stderr, "pgherd agent: {}\n", increment.error().message);
        return 1;
    }
    const std::vector<std::string> flaws = agent_config_flaws(path, current_environment());
    for (const std::string& flaw : flaws)
        fmt::print(stderr, "pgherd agent: {}{}\n", validate ? "" : "warning: ", flaw);
    for (const std::string& warning : password_file_warnings(*config))
        fmt::print(stderr, "pgherd agent: warning: {}\n", warning);
    if (validate && !flaws.empty()) return 1;
    if (validate) return validate_config(*config, remarks);
    if (!may_take_instance(*config)) return 1;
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
