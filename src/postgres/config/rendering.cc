#include "postgres/config/rendering.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>

#include "cluster/model/shared_limits.h"
#include "cluster/spec/access.h"
#include "cluster/spec/client_rules.h"
#include "cluster/spec/default_hba.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "postgres/config/archive.h"
#include "postgres/config/parameters.h"
#include "postgres/config/recovery_commands.h"
#include "postgres/host/conf_file.h"
#include "postgres/sql/connection.h"

namespace pgherd::postgres {

using sql::conninfo_text;

namespace {

struct Controlled {
    std::string_view name;
    std::string_view initial;
    std::int64_t minimum;  // -1: no number
};
constexpr std::array<Controlled, 10> kControlled{{
    {"max_connections", "100", 25},
    {"max_wal_senders", "10", 3},
    {"max_replication_slots", "10", 4},
    {"max_worker_processes", "8", 2},
    {"max_prepared_transactions", "0", 0},
    {"max_locks_per_transaction", "64", 32},
    {"wal_level", "replica", -1},
    {"track_commit_timestamp", "off", -1},
    {"wal_log_hints", "on", -1},
    {"hot_standby", "on", -1},
}};
// Also the same on all members, unless only the member's own file has it. It can change while the server
// runs.
constexpr std::string_view kSharedFileParameter = "wal_keep_size";
// Parameters of older versions that counted WAL segments of 16 MB, and those that have a size instead.
struct Successor {
    std::string_view former;
    std::string_view present;
    std::int64_t megabytes;
};
constexpr std::array<Successor, 2> kSuccessors{
    {{"wal_keep_segments", "wal_keep_size", 16}, {"checkpoint_segments", "max_wal_size", 3 * 16}}};
// Only pgherd sets these.
constexpr std::array<std::string_view, 7> kOwned{
    "listen_addresses",  "port",          "cluster_name", "synchronous_standby_names", "primary_conninfo",
    "primary_slot_name", "data_directory"};
// Users may have files of their own, which they name in the configuration.
constexpr std::array<std::pair<std::string_view, std::string_view>, 2> kAccessFiles{
    {{"hba_file", "/pg_hba.conf"}, {"ident_file", "/pg_ident.conf"}}};
constexpr std::array<std::string_view, 10> kRecovery{
    "primary_conninfo",     "primary_slot_name",    "recovery_target",          "recovery_target_lsn",
    "recovery_target_name", "recovery_target_time", "recovery_target_timeline", "recovery_target_xid",
    "promote_trigger_file", "standby_mode"};

bool controlled(std::string_view name) {
    return std::ranges::any_of(kControlled, [&](const Controlled& one) { return one.name == name; });
}

// PostgreSQL 19 needs twice the value for as many locks, and has doubled its default.
std::string initial_value(const Controlled& rule, int major) {
    return std::string(rule.name == "max_locks_per_transaction" && major >= 19 ? "128" : rule.initial);
}

std::string value_of(const Controlled& rule, const RenderInput& input) {
    const auto& dynamic = input.settings.parameters;
    const auto found = dynamic.find(std::string(rule.name));
    std::string value = found == dynamic.end() ? initial_value(rule, input.major) : found->second;
    if (rule.name == "wal_level" && value != "replica" && value != "logical") return "replica";
    if (rule.name == "hot_standby") return "on";
    if (rule.minimum < 0) return value;
    const auto number = parse_int(value);
    if (!number) return initial_value(rule, input.major);
    return std::to_string(std::max(*number, rule.minimum));
}

// The parameters with the names of today, in lower case.
Parameters present_names(const std::map<std::string, std::string>& parameters) {
    Parameters result;
    for (const auto& [name, value] : parameters) result[to_lower(name)] = value;
    for (const Successor& successor : kSuccessors) {
        const auto former = result.find(std::string(successor.former));
        if (former == result.end()) continue;
        const auto count = parse_int(former->second);
        if (!count) continue;
        result.emplace(successor.present, fmt::format("{}MB", *count * successor.megabytes));
        result.erase(former);
    }
    return result;
}

// Quotes a value for postgresql.conf. There a backslash is special also between quotes, unlike in SQL.
std::string conf_literal(std::string_view value) {
    std::string text = "'";
    for (const char c : value) {
        if (c == '\'' || c == '\\') text += c;
        if (c == '\n') {
            text += "\\n";
            continue;
        }
        text += c;
    }
    return text + "'";
}

// They log in over TCP, too: to copy, to rewind, and to look at other members.
std::vector<std::string> agents_users(const PostgresConfig& config) {
    return {config.superuser.username, config.replication.username, config.rewind.username};
}

std::string pgpass_field(std::string_view value) {
    std::string text = value == "*" ? "\\" : "";
    for (const char c : value) {
        if (c == ':' || c == '\\') text += '\\';
        text += c;
    }
    return text;
}

constexpr std::string_view kHeader =
    "# Written by pgherd, changes here are lost. Change the dynamic configuration or the agent's file "
    "instead.\n";

// The settings that permanent logical slots need.
void add_slot_parameters(const RenderInput& input, Parameters& parameters) {
    if (!input.logical_slots) return;
    // The primary keeps the rows of its catalogs for as long as a copy needs them.
    parameters["hot_standby_feedback"] = "on";
    // PostgreSQL's own synchronization would fail at the first of pgherd's copies.
    if (parameters.contains("sync_replication_slots")) parameters["sync_replication_slots"] = "off";
    if (!input.standby && !input.awaited_slots.empty())
        parameters.emplace("synchronized_standby_slots", join(input.awaited_slots, ","));
}

}  // namespace

bool belongs_to_pgherd(std::string_view parameter) {
    return std::ranges::contains(kOwned, parameter) || std::ranges::contains(kRecovery, parameter);
}

UserSettings user_settings(const PostgresConfig& local, const DynamicConfig& dynamic) {
    UserSettings result{.parameters = present_names(dynamic.parameters),
                        .hba = local.pg_hba.empty() ? dynamic.pg_hba : local.pg_hba,
                        .access = access_lines(dynamic.document, agents_users(local)),
                        .ident = local.pg_ident.empty() ? dynamic.pg_ident : local.pg_ident};
    for (const ClientRule& rule : client_rules(dynamic.document)) result.rules.push_back(rule.text());
    Parameters& parameters = result.parameters;
    for (const auto& [name, value] : present_names(local.parameters))
        if (!controlled(name) && (name != kSharedFileParameter || !parameters.contains(name)))
            parameters[name] = value;
    for (const auto& [name, value] : dynamic.recovery_conf) parameters[to_lower(name)] = value;
    if (const auto& remote = dynamic.standby_cluster)
        for (const auto& [name, value] :
             {std::pair("restore_command", remote->restore_command),
              std::pair("archive_cleanup_command", remote->archive_cleanup_command),
              std::pair("recovery_min_apply_delay", remote->recovery_min_apply_delay)})
            if (!value.empty()) parameters[name] = value;
    for (const auto& [name, value] : local.recovery_conf) parameters[to_lower(name)] = value;
    std::erase_if(parameters, [](const auto& parameter) { return belongs_to_pgherd(parameter.first); });
    if (const auto ssl = parameters.find("ssl"); ssl != parameters.end() && ssl->second == "on") {
        const Encryption wish = encryption(dynamic.document);
        if (!wish.offered) ssl->second = "off";
        if (wish.offered && wish.required)
            result.access.insert(result.access.begin(), "hostnossl all all all reject");
    }
    // To name the file that pgherd writes is to name none.
    for (const auto& [name, file] : kAccessFiles)
        if (const auto found = parameters.find(std::string(name));
            found != parameters.end() && found->second == local.config_dir + std::string(file))
            parameters.erase(found);
    return result;
}

std::string command_word(std::string_view text) {
    std::string word = "'";
    for (const char c : text) {
        if (c == '%') word += '%';
        word += c == '\'' ? std::string("'\\''") : std::string(1, c);
    }
    return word + "'";
}

Parameters wanted_command_line(const RenderInput& input) {
    Parameters result;
    for (const auto& rule : kControlled) result[std::string(rule.name)] = value_of(rule, input);
    result["listen_addresses"] = join(input.agent.postgres.listen_hosts, ",");
    result["port"] = std::to_string(input.agent.postgres.port);
    result["cluster_name"] = input.agent.scope;
    return result;
}

Parameters command_line(const RenderInput& input) {
    Parameters result = wanted_command_line(input);
    if (!(input.standby || input.restored) || !input.control) return result;
    for (const auto& [name, limit] : input.control->limits)
        if (is_lower(result[name], limit)) result[name] = limit;
    return result;
}

namespace {

// With these a member notices a lost peer within seconds, and crash recovery begins with one flush of the
// file system instead of one for each file. All that users have set wins.
Parameters defaults(const RenderInput& input) {
    Parameters result{{"wal_retrieve_retry_interval", "1s"},
                      {"wal_receiver_timeout", "10s"},
                      {"wal_sender_timeout", "10s"},
                      {"recovery_init_sync_method", "syncfs"}};
    // The agent checks the WAL before a crash recovery. The postmaster would go on with whatever is left.
    if (!input.paused) result["restart_after_crash"] = "off";
    // A standby or a subscriber that is away does not fill the disk of all others. Who comes back later than
    // this needs a new copy.
    if (input.wal_volume > 0)
        result["max_slot_wal_keep_size"] = fmt::format("{}MB", input.wal_volume / 4 >> 20);
    std::erase_if(result,
                  [&](const auto& parameter) { return input.settings.parameters.contains(parameter.first); });
    return result;
}

}  // namespace

Parameters file_parameters(const RenderInput& input) {
    const PostgresConfig& postgres = input.agent.postgres;
    Parameters result = defaults(input);
    result["wal_keep_size"] = "128MB";
    for (const auto& [name, value] : input.settings.parameters)
        if (!controlled(name)) result[name] = value;
    // Less than one WAL file would keep none. A number without a unit counts megabytes.
    const std::string& keep = result["wal_keep_size"];
    if (const auto size = parse_bytes(parse_int(keep) ? keep + "MB" : keep);
        size && *size > 0 && *size < std::int64_t{16} << 20)
        result["wal_keep_size"] = "16MB";
    if (input.rewinds) result["wal_keep_size"] = "1024TB";
    if (input.checkpoint_share)
        result["checkpoint_completion_target"] = fmt::format("{:.6f}", *input.checkpoint_share);
    add_slot_parameters(input, result);
    if (!input.socket_dir.empty() && !result.contains("unix_socket_directories"))
        result["unix_socket_directories"] = input.socket_dir;
    if (!postgres.config_dir.empty() && postgres.config_dir != postgres.data_dir) {
        for (const auto& [name, file] : kAccessFiles)
            result.emplace(name, postgres.config_dir + std::string(file));
    }
    result["synchronous_standby_names"] = input.synchronous_standby_names;
    result["recovery_target_timeline"] = "latest";
    if (input.keeps_wal_files) result["wal_recycle"] = "off";
    if (input.standby && !input.upstream.none()) {
        auto conninfo = replication_conninfo(input.agent, input.upstream);
        if (const std::string& name = input.upstream.application_name; !name.empty())
            conninfo["application_name"] = name;
        result["primary_conninfo"] = conninfo_text(conninfo);
        result["primary_slot_name"] = input.upstream.slot;
    }
    if (const std::string fetch = fetch_command(input.agent); input.standby && !fetch.empty())
        result.emplace("restore_command", fetch);
    for (const auto& [name, value] : input.custom_recovery) result[name] = value;
    return result;
}

std::string conf_lines(const Parameters& parameters) {
    std::string text;
    // Names cannot be quoted. One with other characters would spoil the file, or add lines to it.
    for (const auto& [name, value] : parameters)
        if (is_parameter_name(name)) text += fmt::format("{} = {}\n", name, conf_literal(value));
    return text;
}

std::string postgresql_conf(const RenderInput& input) {
    const std::string& custom = input.agent.postgres.custom_conf;
    const Parameters first = defaults(input);
    // What is on the command line stands here, too. Otherwise PostgreSQL would find the values of the
    // included file at its next reload, and call for a restart for ever.
    Parameters parameters = file_parameters(input);
    parameters.merge(command_line(input));
    for (const auto& [name, value] : first) parameters.erase(name);
    if (input.standby)
        for (auto& [name, value] : parameters) value.insert(0, interruptible_prefix(name, value));
    return fmt::format("{}{}include {}\n\n{}", kHeader, conf_lines(first),
                       conf_literal(custom.empty() ? "postgresql.base.conf" : custom),
                       conf_lines(parameters));
}

bool is_written_here(std::string_view text) {
    return text.starts_with(kHeader);
}

namespace {

// No rule of the spec may lock out the agents, the poolers or the gateways. A rule whose bind password is
// missing admits nobody.
std::vector<std::string> spec_lines(const RenderInput& input) {
    if (input.settings.rules.empty()) return {};
    std::vector<std::string> own{fmt::format("+{}", kPoolerRole)};
    for (const std::string& user : agents_users(input.agent.postgres))
        if (!user.empty()) own.push_back(quote_identifier(user));
    std::vector<std::string> lines{fmt::format("host all {} all scram-sha-256", join(own, ","))};
    for (const std::string& line : input.settings.rules) {
        Result<ClientRule> rule = parse_client_rule(line);
        if (!rule || !rule->needs_bind_password()) {
            lines.push_back(line);
        } else if (!input.ldap_option_file.empty()) {
            lines.push_back(fmt::format("{} @{}", line, quote_identifier(input.ldap_option_file)));
        } else {
            rule->method = "reject";
            rule->options.clear();
            lines.push_back(rule->text());
        }
    }
    return lines;
}

std::vector<std::string> hba_lines(const RenderInput& input) {
    const PostgresConfig& postgres = input.agent.postgres;
    const UserSettings& settings = input.settings;
    const std::string superuser = quote_identifier(postgres.superuser.username);
    // The passwords in a restored copy may be others than ours, until it has become a cluster.
    if (input.restored) return {peer_hba_line(superuser)};
    std::vector<std::string> lines{peer_hba_line(kMonitorRole)};
    const auto add = [&](const std::vector<std::string>& more) {
        lines.insert(lines.end(), more.begin(), more.end());
    };
    if (!settings.hba.empty()) {
        add(settings.access);
        add(settings.hba);
        return lines;
    }
    // If there is no password, or if it may change at any moment, the agent logs in by the name of its system
    // user.
    const bool as_user = postgres.superuser.password.empty() || !postgres.superuser.password_file.empty() ||
                         postgres.superuser.own_password;
    add(default_hba({.superuser = superuser,
                     .replication_user = quote_identifier(postgres.replication.username),
                     .superuser_by_peer = as_user,
                     .access = settings.access,
                     .rules = spec_lines(input)}));
    return lines;
}

// By these the agent and the exporters log in as the user that they run as.
std::string own_ident_lines(const RenderInput& input) {
    std::string text;
    // Names from a directory service may have blanks.
    const bool plain = input.user.find_first_of(" \t\",#") == std::string::npos;
    for (const std::string& user : {std::string("root"), plain ? input.user : quote_identifier(input.user)})
        text += fmt::format("pgherd {0} {1}\npgherd {0} {2}\n", user,
                            quote_identifier(input.agent.postgres.superuser.username), kMonitorRole);
    return text;
}

}  // namespace

std::string hba_conf(const RenderInput& input) {
    return fmt::format("{}{}\n", kHeader, join(hba_lines(input), "\n"));
}

std::string ident_conf(const RenderInput& input) {
    std::string text = std::string(kHeader) + own_ident_lines(input);
    for (const auto& line : input.settings.ident) text += line + "\n";
    return text;
}

std::string completed_ident_conf(const RenderInput& input, std::string users) {
    const std::string own = own_ident_lines(input);
    if (users.contains(own)) return users;
    if (!users.empty() && !users.ends_with('\n')) users += '\n';
    return users + own;
}

std::string local_host(const PostgresConfig& config) {
    const std::vector<std::string>& hosts = config.listen_hosts;
    if (hosts.empty() || hosts.front() == "localhost") return "127.0.0.1";
    return from_this_machine({hosts.front(), config.port}).host;
}

std::string password_file_path(const AgentConfig& agent) {
    if (!agent.postgres.pgpass.empty()) return agent.postgres.pgpass;
    const auto parent = std::filesystem::path(agent.postgres.data_dir).parent_path();
    return (parent / (".pgpass_" + agent.name.text())).string();
}

std::string password_file(const AgentConfig& agent) {
    std::string text;
    const PostgresConfig& postgres = agent.postgres;
    for (const Credentials* user : {&postgres.replication, &postgres.rewind, &postgres.superuser}) {
        // The format has no escape for a line end. libpq drops a carriage return unless a colon follows it.
        if (user->username.empty() || user->password.empty() || user->password.contains('\n')) continue;
        text += fmt::format("*:*:*:{}:{}{}\n", pgpass_field(user->username), pgpass_field(user->password),
                            user->password.ends_with('\r') ? ":" : "");
    }
    return text;
}

void add_options(std::map<std::string, std::string>& conninfo, const Credentials& user,
                 const Upstream& upstream) {
    for (const auto& [key, value] : user.options) conninfo[key] = value;
    for (const auto& [key, value] : upstream.options)
        if (value.empty())
            conninfo.erase(key);
        else
            conninfo[key] = value;
    if (upstream.offers_tls) return;
    conninfo["sslmode"] = "prefer";
    conninfo.erase("sslrootcert");
    conninfo.erase("channel_binding");
}

std::map<std::string, std::string> replication_conninfo(const AgentConfig& agent, const Upstream& upstream) {
    const Credentials& user = agent.postgres.replication;
    std::map<std::string, std::string> result;
    add_options(result, user, upstream);
    result["host"] = upstream.host;
    // The source of a standby cluster may be a list of hosts, which share the port.
    result["port"] = std::to_string(upstream.port);
    if (upstream.host.find(',') != std::string::npos) result["target_session_attrs"] = "read-write";
    result["user"] = user.username;
    result["passfile"] = password_file_path(agent);
    result["application_name"] = agent.name.text();
    // With these a dead upstream is noticed within about five seconds.
    result.emplace("connect_timeout", "3");
    result.emplace("keepalives", "1");
    result.emplace("keepalives_idle", "2");
    result.emplace("keepalives_interval", "1");
    result.emplace("keepalives_count", "3");
    result.emplace("tcp_user_timeout", "5000");
    result.emplace("sslmode", "prefer");
    return result;
}

std::string purge_auto_conf(std::string_view text) {
    std::string kept;
    for (const auto& line : split(text, '\n')) {
        const std::string name = parse_conf_line(line).value_or(ConfLine{}).name;
        const bool decided = std::ranges::contains(kRecovery, name) || std::ranges::contains(kOwned, name) ||
                             controlled(name) || name == "hba_file" || name == "ident_file";
        if (!decided) kept += line + "\n";
    }
    // The file ends with a line end, after which split() finds one more, empty line.
    if (!kept.empty()) kept.pop_back();
    return kept;
}

}  // namespace pgherd::postgres
