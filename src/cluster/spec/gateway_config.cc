#include "cluster/spec/gateway_config.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "lib/base/characters.h"
#include "lib/base/spelling.h"
#include "lib/json/yaml.h"

namespace pgherd {
namespace {

constexpr std::uint16_t kGatewayPort = 7432;
// An application's gateway reports as USER/NAME, which must fit the agents' limit.
constexpr std::size_t kLongestGatewayName = 128;

// Shows each key whose value is a plain text.
void each_text(auto& config, const auto& show) {
    show("name", config.name);
    show("rest_username", config.ctl.username);
    show("rest_password_file", config.ctl.password_file);
    show("rest_ca_file", config.ctl.tls.ca_file);
    show("rest_cert_file", config.ctl.tls.cert_file);
    show("rest_key_file", config.ctl.tls.key_file);
    show("login", config.login);
    show("user", config.user);
    show("password_file", config.password_file);
    show("database", config.database);
    show("cert_file", config.cert_file);
    show("key_file", config.key_file);
    show("sslmode", config.sslmode);
    show("sslrootcert", config.sslrootcert);
}

void refuse_unknown_gateway_keys(const Section& top, const GatewayConfig& config) {
    std::vector<std::string_view> known{"listen", "standby_listen", "members", "rest_verify", "other_users"};
    each_text(config, [&](std::string_view key, const std::string&) { known.push_back(key); });
    for (const auto& entry : top.object()) {
        const std::string_view key = entry.key();
        if (std::ranges::count(known, key) > 0) continue;
        const std::string_view meant = nearest_word(key, known);
        top.mistake(key,
                    meant.empty() ? "unknown key" : fmt::format("unknown key; did you mean \"{}\"?", meant));
    }
}

void check_gateway_config(const Section& top, const GatewayConfig& config) {
    for (const std::string_view key : {"listen", "members", "password_file"})
        if (!top.has(key)) top.mistake(key, "is required");
    if (top.has("other_users") && config.user.empty()) top.mistake("other_users", "requires user");
    for (const std::string_view key : {"login", "rest_username", "rest_password_file"})
        if (top.has(key) && !config.user.empty()) top.mistake(key, "cannot be used together with user");
    if (!config.user.empty() && (config.name.size() > kLongestGatewayName || config.name.contains('/') ||
                                 find_control_character(config.name)))
        top.mistake("name", fmt::format("must have at most {} printable characters, and no slash",
                                        kLongestGatewayName));
    if (top.has("members") && config.members.empty()) top.mistake("members", "must not be empty");
    for (const std::string& url : config.members)
        if (!url.starts_with("http://") && !url.starts_with("https://"))
            top.mistake("members", fmt::format("\"{}\" is not a URL such as https://db1:8008", url));
    if (config.sslmode.starts_with("verify") && config.sslrootcert.empty())
        top.mistake("sslmode", fmt::format("\"{}\" requires sslrootcert", config.sslmode));
}

}  // namespace

Result<GatewayConfig> read_gateway_config(std::string_view yaml, const std::string& source) {
    PGHERD_TRY(const YamlDocument text, read_flawless_yaml(yaml, source));
    if (!text.json.is_object())
        return invalid(fmt::format("{}: expected keys such as `listen` and `members`, got {}", source,
                                   describe(text.json)));
    Mistakes mistakes(text.places);
    const Section top(text.json.get_object(), "", mistakes);
    GatewayConfig config;
    refuse_unknown_gateway_keys(top, config);
    each_text(config, [&](std::string_view key, std::string& value) { top.read(key, value); });
    top.read("listen", config.listen, kGatewayPort);
    top.read("standby_listen", config.standby_listen, kGatewayPort + 1);
    top.read_list_or_text("members", config.members);
    top.read("other_users", config.other_users);
    top.read_choice("sslmode", config.sslmode,
                    {"disable", "allow", "prefer", "require", "verify-ca", "verify-full"});
    std::string verify = "full";
    top.read_choice("rest_verify", verify, {"none", "ca", "full"});
    config.ctl.insecure = verify == "none";
    config.ctl.tls.any_host = verify == "ca";
    check_gateway_config(top, config);
    PGHERD_CHECK(mistakes.all());
    return config;
}

std::string render_gateway_config(const GatewayConfig& config) {
    JsonObject top{{"listen", to_string(config.listen)}};
    if (config.standby_listen.port != 0) top["standby_listen"] = to_string(config.standby_listen);
    top["members"] = boost::json::array(config.members.begin(), config.members.end());
    each_text(config, [&](std::string_view key, const std::string& value) {
        if (!value.empty()) top[key] = value;
    });
    if (config.ctl.tls.any_host) top["rest_verify"] = "ca";
    if (config.ctl.insecure || !config.ctl.tls.verify) top["rest_verify"] = "none";
    return to_yaml(top);
}

}  // namespace pgherd
