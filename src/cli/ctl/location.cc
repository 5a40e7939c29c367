#include "cli/ctl/location.h"

#include <filesystem>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/ctl/named_file.h"
#include "cluster/patroni/agent_config.h"
#include "cluster/patroni/site_files.h"
#include "lib/base/secret_file.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "lib/json/json.h"
#include "lib/json/yaml.h"
#include "platform/roster/layout.h"
#include "platform/systemd/render_machine.h"

namespace pgherd::ctl {
namespace {

bool is_visible(const std::filesystem::path& path) {
    std::error_code ignored;
    return std::filesystem::exists(path, ignored);
}

std::string variable(const Environment& environment, const std::string& name) {
    auto found = environment.find(name);
    return found == environment.end() ? "" : found->second;
}

Error wrong(const std::string& file, std::string_view why) {
    return {.code = ErrorCode::invalid, .message = fmt::format("cannot use {}: {}", file, why)};
}

// The password that the section's file in `dir` holds; empty if the section names no file.
Result<std::string> password_of(const std::filesystem::path& dir, const JsonObject& section) {
    const std::string file = text_in(section, "password_file");
    if (file.empty()) return "";
    auto found = read_secret_file(dir / file, "password file");
    if (!found) return fail(ErrorCode::not_found, found.error().message);
    return std::move(found->secret);
}

// What `pgherd up` wrote into its directory.
Result<Location> from_directory(const std::filesystem::path& dir) {
    auto path = dir / "cluster.json";
    auto text = read_named_file(path, ErrorCode::not_found);
    if (!text)
        return fail(ErrorCode::not_found, fmt::format("no cluster found in {}: {}; start one with `pgherd "
                                                      "up`, or specify one with --dir, -c or --store",
                                                      dir.string(), text.error().message));
    auto document = parse_json_object(*text);
    if (!document) return std::unexpected(wrong(path.string(), document.error().message));
    Location location;
    location.source = path.string();
    location.directory = dir.string();
    location.scope = text_in(*document, "scope");
    if (auto name = text_in(*document, "namespace"); !name.empty()) location.namespace_ = name;

    const JsonObject& store = object_or_empty(*document, "store");
    const Json* etcd = store.if_contains("etcd");
    if (auto file = text_in(store, "sqlite"); !file.empty()) {
        location.store.kind = StoreKind::sqlite;
        location.store.path = (dir / file).string();
    } else if (etcd && etcd->is_array()) {
        location.store.kind = StoreKind::etcd;
        for (const Json& host : etcd->get_array()) {
            PGHERD_TRY(auto endpoint,
                       parse_endpoint(host.is_string() ? std::string_view(host.get_string()) : "", 2379));
            location.store.endpoints.push_back(std::move(endpoint));
        }
    } else {
        return std::unexpected(wrong(path.string(), "\"store\" has neither \"sqlite\" nor \"etcd\""));
    }

    const JsonObject& rest = object_or_empty(*document, "rest");
    location.rest.username = text_in(rest, "username");
    PGHERD_TRY(location.rest.password, password_of(dir, rest));
    if (auto file = text_in(rest, "ca_file"); !file.empty())
        location.rest.tls.ca_file = (dir / file).string();
    const JsonObject& superuser = object_or_empty(*document, "superuser");
    location.login.username = text_in(superuser, "username");
    PGHERD_TRY(location.login.password, password_of(dir, superuser));
    PostgresConfig accounts{.data_dir = dir / "member-1" / "data"};
    accounts.superuser = location.login;
    use_kept_site_accounts(accounts);
    location.login = accounts.superuser;
    return location;
}

// A patronictl.yaml lacks what only an agent needs; with that filled in, the agent's reader does the rest.
std::string completed(const Json& document) {
    Json copy = document;
    if (!copy.is_object()) copy = JsonObject{};
    JsonObject& all = copy.get_object();
    all["name"] = "ctl";
    if (!all.contains("scope")) all["scope"] = "";
    all["postgresql"] = JsonObject{
        {"listen", "127.0.0.1:5432"}, {"connect_address", "127.0.0.1:5432"}, {"data_dir", "/nonexistent"}};
    Json* restapi = all.if_contains("restapi");
    JsonObject kept = restapi && restapi->is_object() ? restapi->get_object() : JsonObject{};
    // Not in one statement: the second new key may move what the first one's reference refers to.
    kept["listen"] = "127.0.0.1:8008";
    kept["connect_address"] = "127.0.0.1:8008";
    all["restapi"] = std::move(kept);
    all.erase("bootstrap");
    all.erase("watchdog");
    return to_yaml(copy);
}

Location location_in(const AgentConfig& config, const std::string& path) {
    Location location{.source = path,
                      .scope = config.scope,
                      .namespace_ = config.namespace_,
                      .store = config.store,
                      .rest = config.ctl};
    if (location.rest.username.empty()) {
        location.rest.username = config.restapi.username;
        location.rest.password = config.restapi.password;
    }
    if (location.rest.tls.ca_file.empty()) location.rest.tls.ca_file = config.restapi.tls.ca_file;
    return location;
}

// `path`: a file, or an agent's directory of files.
Result<Location> from_config(const std::string& path, const Environment& environment) {
    std::error_code ignored;
    if (std::filesystem::is_directory(path, ignored)) {
        PGHERD_TRY(const AgentConfig config, load_agent_config(path, environment));
        Location location = location_in(config, path);
        location.login = config.postgres.superuser;
        location.agent = config;
        return location;
    }
    auto text = read_named_file(path, ErrorCode::not_found);
    if (!text) return std::unexpected(text.error());
    auto config = parse_agent_config(*text, path, environment);
    const bool of_an_agent = config.has_value();
    if (!config) {
        PGHERD_TRY(auto document, parse_yaml(*text, path));
        auto relaxed = parse_agent_config(completed(document), path, environment);
        if (!relaxed) return std::unexpected(config.error());
        config = std::move(relaxed);
    }
    if (of_an_agent) use_kept_site_accounts(config->postgres);
    Location location = location_in(*config, path);
    if (of_an_agent) location.login = config->postgres.superuser;
    if (of_an_agent) location.agent = *config;
    return location;
}

Result<Location> from_own_machine(const Environment& environment) {
    auto location = from_config(kMachineAgentFile, environment);
    if (!location && is_visible(kMachineSecretsDir) && ::access(kMachineSecretsDir, X_OK) != 0)
        return fail(ErrorCode::denied,
                    "this member's passwords are not readable; run this command as root or as postgres");
    return location;
}

Result<Location> choose(const LocationOptions& options, const Environment& environment) {
    if (!options.dir.empty()) return from_directory(options.dir);
    if (!options.config.empty()) return from_config(options.config, environment);
    if (!options.store.empty()) return parse_store_url(options.store);
    if (auto dir = variable(environment, "PGHERD_DIR"); !dir.empty()) return from_directory(dir);
    if (auto file = variable(environment, "PATRONICTL_CONFIG_FILE"); !file.empty())
        return from_config(file, environment);
    auto of_user = std::filesystem::path(variable(environment, "HOME")) / ".pgherd" / "default";
    // Where root's `pgherd up` keeps its cluster: PostgreSQL's user cannot enter root's home.
    if (::geteuid() == 0 && !is_visible(of_user)) of_user = "/var/lib/pgherd/default";
    // On a machine of `init` or `join`, a forgotten trial of `up` must not hide the real cluster.
    if (is_visible(machine::kIdentityFile) || (!is_visible(of_user) && is_visible(kMachineAgentFile)))
        return from_own_machine(environment);
    return from_directory(of_user);
}

}  // namespace

void respect_libpq_variables(Credentials& login, const Environment& environment) {
    const std::string user = variable(environment, "PGUSER");
    if (!user.empty() && user != login.username) login = {};
    if (!variable(environment, "PGPASSWORD").empty()) login.password.clear();
}

Result<Location> parse_store_url(const std::string& url) {
    Location location{.source = url};
    auto colon = url.find(':');
    std::string scheme = url.substr(0, colon);
    std::string rest = colon == std::string::npos ? "" : url.substr(colon + 1);
    auto bad = [&] {
        return fail(ErrorCode::invalid,
                    fmt::format("invalid store URL \"{}\": expected etcd://host:port[,host:port][/namespace] "
                                "or sqlite:/path/to/file",
                                url));
    };
    if (scheme == "sqlite") {
        if (rest.starts_with("//")) rest.erase(0, 2);
        if (rest.empty()) return bad();
        location.store.kind = StoreKind::sqlite;
        location.store.path = rest;
        return location;
    }
    if ((scheme != "etcd" && scheme != "etcd3" && scheme != "etcds") || !rest.starts_with("//")) return bad();
    rest.erase(0, 2);
    if (auto slash = rest.find('/'); slash != std::string::npos) {
        if (auto name = trim(std::string_view(rest).substr(slash + 1)); !name.empty())
            location.namespace_ = name;
        rest.erase(slash);
    }
    location.store.kind = StoreKind::etcd;
    location.store.https = scheme == "etcds";
    for (const std::string& host : split(rest, ',')) {
        auto endpoint = parse_endpoint(host, 2379);
        if (!endpoint) return bad();
        location.store.endpoints.push_back(std::move(*endpoint));
    }
    return location;
}

Result<Location> locate(const LocationOptions& options, const Environment& environment) {
    int given = !options.dir.empty() + !options.config.empty() + !options.store.empty();
    if (given > 1) return fail(ErrorCode::invalid, "options --dir, -c and --store cannot be used together");
    PGHERD_TRY(auto location, choose(options, environment));
    if (!options.scope.empty()) {
        if (location.store.kind == StoreKind::sqlite && !location.scope.empty() &&
            location.scope != options.scope)
            return fail(ErrorCode::not_found,
                        fmt::format("cluster \"{}\" not found: {} belongs to cluster \"{}\"", options.scope,
                                    location.source, location.scope));
        location.scope = options.scope;
    }
    if (location.rest.username.empty()) {
        location.rest.username = variable(environment, "PATRONI_RESTAPI_USERNAME");
        location.rest.password = variable(environment, "PATRONI_RESTAPI_PASSWORD");
    }
    respect_libpq_variables(location.login, environment);
    if (options.insecure) {
        location.rest.insecure = true;
        location.rest.tls.verify = false;
    }
    return location;
}

}  // namespace pgherd::ctl
