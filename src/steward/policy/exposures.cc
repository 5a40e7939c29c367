#include "steward/policy/exposures.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "cluster/spec/access.h"
#include "cluster/spec/client_rules.h"
#include "cluster/spec/former_users.h"
#include "cluster/spec/site_accounts.h"
#include "lib/base/text.h"
#include "lib/json/fields.h"
#include "steward/policy/pgbouncer_charm.h"

namespace pgherd::care {
namespace {

bool is_only(const std::vector<std::string>& names, std::string_view name) {
    return names.size() == 1 && names.front() == name;
}

// PostgreSQL decides by the pooler's address and encryption, and not by the client's. That makes no
// difference if no rule looks at them, or if all such rules admit and are followed by one that admits
// everybody.
std::optional<int> rule_bypassed_by_pooler(const AccessFacts& facts) {
    const Restrictions restricted = restrictions(facts.config, {});
    std::optional<int> first;
    for (const HbaRow& row : facts.hba.rows) {
        const bool pooler_applies_it = (row.users.size() == 1 && restricted.contains(row.users.front())) ||
                                       (row.type == "hostnossl" && facts.care.tls.required);
        if (pooler_applies_it || is_only(row.databases, "replication")) continue;
        const bool for_any_client =
            row.any_address && (row.type == "host" || (row.type == "hostssl" && facts.care.tls.required));
        if (for_any_client && is_only(row.databases, "all") && is_only(row.users, "all"))
            return row.takes_password ? std::nullopt : first;
        if (!for_any_client && !first) first = row.line;
        if (first && !row.takes_password) break;
    }
    return first;
}

// The gateway recognizes the lines that pgherd writes for a user's `from`.
std::optional<std::size_t> line_misread_by_gateway(const AccessFacts& facts) {
    const std::vector<std::string> written = access_lines(facts.config, {});
    const std::vector<std::string> lines = split(facts.hba.text, '\n');
    for (std::size_t at = 0; at < lines.size(); ++at)
        if (quotes_a_keyword(lines[at]) && std::ranges::count(written, lines[at]) == 0) return at + 1;
    return std::nullopt;
}

void add_hba_exposures(const AccessFacts& facts, Finding& found) {
    const bool pooler_has_rules = facts.care.pooler.settings.contains("auth_hba_file");
    if (facts.has_pooler && facts.hba.own && !pooler_has_rules)
        if (const auto line = rule_bypassed_by_pooler(facts))
            found.add(
                Severity::warning,
                fmt::format("Clients of the pooler bypass line {} of pg_hba.conf, because PostgreSQL sees "
                            "only the pooler's address.",
                            *line),
                "Move your rules to `pg_hba` in the cluster spec, or disable the pooler.");
    if (!facts.care.gateway.enabled) return;
    if (const auto line = line_misread_by_gateway(facts))
        found.add(
            Severity::warning,
            fmt::format("The gateway reads a quoted name in line {} of pg_hba.conf as a keyword.", *line),
            "Rename that role or database.");
    if (facts.hba.unloaded)
        found.add(Severity::warning,
                  "pg_hba.conf has edits that PostgreSQL has not loaded, but a gateway that starts would "
                  "apply them.",
                  "Run `pgherd ctl reload`.");
}

void add_agent_exposures(const AgentConfig& agent, Finding& found) {
    const RestApiConfig& rest = agent.restapi;
    if (rest.username.empty() && (rest.tls.cert_file.empty() || rest.verify_client == "none"))
        found.add(Severity::warning,
                  "The REST API has no login, so local users can read the password hashes, and anyone can "
                  "occupy its reserved connections.",
                  "Set restapi.authentication in the agent configuration.");
    const PostgresConfig& server = agent.postgres;
    for (const Credentials* user : {&server.superuser, &server.replication, &server.rewind})
        if (user->options.contains("sslpassword"))
            found.add(
                Severity::warning,
                "sslpassword is visible in primary_conninfo and in the arguments of PostgreSQL's tools.",
                "Use a key without a passphrase that only PostgreSQL's system user can read.");
}

}  // namespace

void fields(Codec& codec, HbaRow& row) {
    codec.always("line", row.line);
    codec.always("type", row.type);
    codec.always("databases", row.databases);
    codec.always("users", row.users);
    codec.always("any_address", row.any_address);
    codec.always("takes_password", row.takes_password);
}

std::string hba_query() {
    return R"(
SELECT file, (pg_stat_file(file)).modification > pg_conf_load_time() AS edited, (SELECT json_agg(rule) FROM (
  SELECT line_number AS line, type, database AS databases, user_name AS users,
    address = 'all' OR coalesce(netmask IN ('0.0.0.0', '::'), false) AS any_address,
    auth_method IN ('scram-sha-256', 'md5', 'password', 'trust') AND options IS NULL AS takes_password
  FROM pg_hba_file_rules WHERE type <> 'local') rule) AS rules
FROM current_setting('hba_file') file)";
}

Finding exposures(const AccessFacts& facts) {
    Finding found;
    add_agent_exposures(facts.agent, found);
    add_hba_exposures(facts, found);
    if (!facts.lifted.empty())
        found.add(
            Severity::warning,
            fmt::format("These users were removed from the configuration together with their `from`, and "
                        "can now log in from any address: {}.",
                        abridged_list(facts.lifted)),
            "List them again with `from` or `absent: true`, and use `pgherd ctl` instead of patronictl.");
    if (!pgbouncer_charm_databases({facts.care.databases, facts.care.users}).empty())
        found.add(Severity::warning,
                  "The charm pgbouncer-k8s can pass one client's session settings to the next client.",
                  "Use the option pooler_enable instead.");
    return found;
}

bool knows_user(const JsonObject& config, const std::string& name) {
    return present_and_former_users(config).contains(name);
}

std::set<std::string> removed_with_restriction(const JsonObject& before, const JsonObject& config) {
    const JsonObject in_force = with_site_accounts(before), known = present_and_former_users(config);
    const JsonObject& listed = object_or_empty(object_or_empty(in_force, "pgherd"), "users");
    std::set<std::string> names;
    for (const auto& [name, places] : restrictions(before, {}))
        if (!known.contains(name) && listed.contains(name) &&
            !object_or_empty(listed, name).contains("absent"))
            names.insert(name);
    return names;
}

}  // namespace pgherd::care
