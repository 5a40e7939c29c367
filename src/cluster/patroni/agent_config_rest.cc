// restapi, ctl, watchdog, log.
#include <fmt/format.h>

#include "cluster/patroni/agent_config_sections.h"

namespace pgherd {
namespace {

void complete_authentication(const Section& section, const std::string& username, std::string& password) {
    const Section authentication = section.section("authentication");
    read_password_file(authentication, password);
    if (username.empty() && !password.empty())
        authentication.mistake("username", "missing; required when a password is set");
}

}  // namespace

bool is_concrete_host(std::string_view host) {
    for (auto any : {"", "*", "0.0.0.0", "::", "0:0:0:0:0:0:0:0"})
        if (host == any) return false;
    return true;
}

void read_restapi(const Section& restapi, RestApiConfig& config) {
    read_keys(restapi, agent_keys::restapi(config));
    if (!restapi.has("connect_address")) config.connect_address = config.listen;
    if (!restapi.has("connect_address") && !is_concrete_host(config.listen.host))
        restapi.mistake("connect_address", fmt::format("missing; other members cannot connect to \"{}\"",
                                                       to_string(config.listen)));
    if (config.verify_client != "none" && config.tls.ca_file.empty())
        restapi.mistake("cafile", "missing; client certificates cannot be verified without it");
    complete_authentication(restapi, config.username, config.password);
    if (!config.tls.cert_file.empty()) restapi.read("https_extra_headers", config.http_extra_headers);
}

// Settings that are missing in `ctl` are taken from `restapi`, so that members can ask one another.
void read_ctl(const Section& ctl, const RestApiConfig& restapi, CtlConfig& config) {
    config.tls = restapi.tls;
    read_keys(ctl, agent_keys::ctl(config));
    config.tls.verify = !config.insecure;
    bool verify_host = true;
    ctl.read("verify_host", verify_host);
    config.tls.any_host = !verify_host;
    complete_authentication(ctl, config.username, config.password);
    if (config.username.empty()) {
        config.username = restapi.username;
        config.password = restapi.password;
    }
}

void read_watchdog(const Section& watchdog, WatchdogConfig& config) {
    std::string mode = "off";  // YAML's plain `off` is a boolean, which reads as "off"
    watchdog.read_choice("mode", mode, {"off", "automatic", "required"});
    config.mode = mode == "automatic"  ? WatchdogConfig::Mode::automatic
                  : mode == "required" ? WatchdogConfig::Mode::required
                                       : WatchdogConfig::Mode::off;
    read_keys(watchdog, agent_keys::watchdog(config));
}

void read_log(const Section& log, LogConfig& config) {
    read_keys(log, agent_keys::log(config));
    std::string type = "plain";
    if (const Json* value = log.find("type"); !value || !value->is_array()) {
        log.read_choice("type", type, {"plain", "json"});
        config.json = type == "json";
    }
}

}  // namespace pgherd
