#include "cluster/spec/client_rules.h"

#include <algorithm>
#include <array>
#include <span>

#include <fmt/format.h>

#include "cluster/spec/access.h"
#include "cluster/spec/site_accounts.h"
#include "lib/base/characters.h"
#include "lib/base/text.h"

namespace pgherd {
namespace {

constexpr std::size_t kMostRules = 1000;

struct Method {
    std::string_view name;
    std::string_view options;  // besides clientcert and clientname
};
constexpr auto kMethods = std::to_array<Method>({
    {"scram-sha-256", ""},
    {"md5", ""},
    {"password", ""},
    {"trust", ""},
    {"reject", ""},
    {"cert", "map"},
    {"ident", "map"},
    {"gss", "map include_realm krb_realm"},
    {"pam", "pamservice pam_use_hostname"},
    {"oauth", "map issuer scope validator delegate_ident_mapping"},
    {"ldap",
     "ldapserver ldapport ldapscheme ldaptls ldapprefix ldapsuffix ldapbasedn ldapbinddn ldapsearchattribute "
     "ldapsearchfilter ldapurl"},
});

using HbaField = std::vector<std::string>;  // tokens that commas separate

// As PostgreSQL splits a line: quotes protect blanks, commas and "#", and a blank may follow a comma.
Result<std::vector<HbaField>> hba_fields(std::string_view line) {
    std::vector<HbaField> fields;
    bool quoted = false;
    bool in_token = false;
    bool after_comma = false;
    for (const char c : line) {
        if (c == '"') quoted = !quoted;
        if (!quoted && c == '#') break;
        if (!quoted && (c == ' ' || c == '\t' || c == ',')) {
            after_comma = after_comma || (c == ',' && in_token);
            in_token = false;
            continue;
        }
        if (!std::exchange(in_token, true)) {
            if (!std::exchange(after_comma, false)) fields.emplace_back();
            fields.back().emplace_back();
        }
        fields.back().back() += c;
    }
    if (quoted) return invalid("a quotation mark is not closed");
    for (const HbaField& field : fields)
        for (const std::string& token : field)
            if (token.starts_with('@') || token.ends_with('\\'))
                return invalid("included files and continued lines are not supported");
    return fields;
}

Status read_rule_options(std::span<const HbaField> fields, const Method& method, ClientRule& rule) {
    const std::vector<std::string> known =
        split(fmt::format("clientcert clientname {}", method.options), ' ');
    for (const HbaField& field : fields)
        for (const std::string& option : field) {
            const std::size_t sign = option.find('=');
            if (sign == 0 || sign == std::string::npos)
                return invalid("expected NAME=VALUE after the method");
            const std::string name = option.substr(0, sign);
            if (name == "ldapbindpasswd")
                return invalid("a password here would be stored in clear text; set it in the section `ldap`");
            if (std::ranges::count(known, name) == 0)
                return invalid(fmt::format(
                    "the method {} has no option \"{}\"; put a value with commas or blanks in double quotes",
                    method.name, name));
            rule.options[name] = option.substr(sign + 1);
        }
    return {};
}

Status check_ldap_options(const ClientRule& rule) {
    const auto has = [&](const char* option) { return rule.options.contains(option); };
    const bool binds_as_user = has("ldapprefix") || has("ldapsuffix");
    if (!has("ldapserver") && !has("ldapurl"))
        return invalid("the method ldap requires ldapserver or ldapurl");
    if (has("ldapserver") && rule.options.at("ldapserver").contains("://"))
        return invalid("ldapserver takes a host name; use ldapscheme and ldapport for the rest of the URL");
    if (!binds_as_user && !has("ldapbasedn") && !has("ldapurl"))
        return invalid("the method ldap requires ldapbasedn, ldapprefix or ldapsuffix");
    if (binds_as_user &&
        (has("ldapbasedn") || has("ldapbinddn") || has("ldapsearchattribute") || has("ldapsearchfilter")))
        return invalid("ldapprefix and ldapsuffix cannot be used together with the options of a search");
    if (has("ldapsearchattribute") && has("ldapsearchfilter"))
        return invalid("ldapsearchattribute cannot be used together with ldapsearchfilter");
    return {};
}

// PostgreSQL takes a bare IP address only with a netmask in the next field.
bool is_rule_address(const std::string& address) {
    return is_place(address) && (address.contains('/') || !is_place(address + "/0"));
}

bool is_plain_token(const std::string& token) {
    return !token.starts_with('+') && !token.starts_with('/') && !token.starts_with("\"/") &&
           token != "samerole" && token != "samegroup";
}

bool is_plain_address(const std::string& address) {
    return address == "all" || address.contains('/');
}

// PostgreSQL applies such a rule to PgBouncer's connection just as it would to the client's own, unless an
// earlier rule admits PgBouncer by its address.
bool is_left_to_postgres(const std::vector<ClientRule>& rules, std::size_t at) {
    const auto depends_on_client = [](const ClientRule& rule) {
        return rule.admits_with_password() && rule.address != "all";
    };
    return rules[at].address == "all" && rules[at].type != "hostnossl" &&
           std::ranges::none_of(std::span(rules).first(at), depends_on_client);
}

}  // namespace

std::string ClientRule::text() const {
    std::string line =
        fmt::format("{} {} {} {} {}", type, join(databases, ","), join(users, ","), address, method);
    for (const auto& [name, value] : options) line += fmt::format(" {}={}", name, value);
    return line;
}

bool ClientRule::admits_with_password() const {
    return options.empty() &&
           (method == "scram-sha-256" || method == "md5" || method == "password" || method == "trust");
}

bool ClientRule::is_beyond_pgbouncer() const {
    return !is_plain_address(address) || !std::ranges::all_of(databases, is_plain_token) ||
           !std::ranges::all_of(users, is_plain_token);
}

Result<ClientRule> parse_client_rule(std::string_view line) {
    line = trim(line);
    if (const auto character = find_control_character(line, "\t"))
        return invalid(fmt::format("expected one rule, but the entry has {}", *character));
    PGHERD_TRY(const std::vector<HbaField> fields, hba_fields(line));
    const auto word = [&](std::size_t at) { return at < fields.size() ? join(fields[at], ",") : ""; };
    if (word(0) != "host" && word(0) != "hostssl" && word(0) != "hostnossl")
        return invalid("a rule must begin with host, hostssl or hostnossl");
    if (word(4).empty()) return invalid("expected TYPE DATABASE USER ADDRESS METHOD");
    ClientRule rule{.type = word(0),
                    .databases = fields[1],
                    .users = fields[2],
                    .address = word(3),
                    .method = word(4),
                    .options = {}};
    if (is_place(rule.method) && !is_rule_address(rule.method))
        return invalid("a separate netmask is not supported; write the network as in 10.0.0.0/8");
    if (!is_rule_address(rule.address))
        return invalid(
            fmt::format("\"{}\" is not `all`, a network such as 10.0.0.0/8, or a host name", rule.address));
    const auto* method = std::ranges::find(kMethods, rule.method, &Method::name);
    if (method == kMethods.end())
        return invalid("unrecognized method; expected one such as scram-sha-256, reject, cert or ldap");
    PGHERD_CHECK(read_rule_options(std::span(fields).subspan(5), *method, rule));
    if (rule.type != "hostssl" && rule.needs_certificate())
        return invalid("client certificates require hostssl");
    if (rule.method == "ldap") PGHERD_CHECK(check_ldap_options(rule));
    return rule;
}

bool quotes_a_keyword(std::string_view line) {
    constexpr auto kDatabases = std::to_array<std::string_view>(
        {R"("all")", R"("sameuser")", R"("samerole")", R"("samegroup")", R"("replication")"});
    const auto fields = hba_fields(line);
    if (!fields || fields->size() < 3 || !fields->front().front().starts_with("host")) return false;
    return std::ranges::find_first_of((*fields)[1], kDatabases) != (*fields)[1].end() ||
           std::ranges::any_of((*fields)[2], [](const std::string& user) {
               return user == R"("all")" || user.starts_with("\"+");
           });
}

std::vector<ClientRule> client_rules(const JsonObject& config) {
    Mistakes ignored;
    std::vector<std::string> lines;
    const JsonObject in_force = with_site_accounts(config);
    Section(in_force, "", ignored).section("pgherd").read("pg_hba", lines);
    std::vector<ClientRule> rules;
    for (const std::string& line : lines) {
        auto rule = parse_client_rule(line);
        rules.push_back(rule ? std::move(*rule) : *parse_client_rule("host all all all reject"));
    }
    return rules;
}

LdapWish ldap_files(const JsonObject& config) {
    Mistakes ignored;
    const Section ldap = Section(config, "", ignored).section("pgherd").section("ldap");
    LdapWish files;
    ldap.read("bind_password_file", files.bind_password_file);
    ldap.read("ca_file", files.ca_file);
    return files;
}

std::vector<std::size_t> rules_widened_for_pgbouncer(const std::vector<ClientRule>& rules) {
    std::vector<std::size_t> found;
    for (std::size_t at = 0; at < rules.size(); ++at)
        if (rules[at].is_beyond_pgbouncer() && !rules[at].admits_with_password() &&
            !is_left_to_postgres(rules, at))
            found.push_back(at);
    return found;
}

std::vector<ClientRule> rules_for_pgbouncer(const std::vector<ClientRule>& rules) {
    const std::vector<std::size_t> widened = rules_widened_for_pgbouncer(rules);
    std::vector<ClientRule> applied;
    for (std::size_t at = 0; at < rules.size(); ++at) {
        ClientRule rule = rules[at];
        std::erase(rule.databases, "replication");
        if (rule.databases.empty() ||
            (rule.is_beyond_pgbouncer() && !std::ranges::binary_search(widened, at)))
            continue;
        if (!std::ranges::all_of(rule.databases, is_plain_token)) rule.databases = {"all"};
        if (!std::ranges::all_of(rule.users, is_plain_token)) rule.users = {"all"};
        if (!is_plain_address(rule.address)) rule.address = "all";
        rule.method = rule.admits_with_password() ? "md5" : "reject";
        rule.options.clear();
        applied.push_back(std::move(rule));
    }
    return applied;
}

void check_client_rules(const Care& care, const Section& top) {
    if (care.pg_hba.size() > kMostRules)
        return top.mistake("pg_hba", fmt::format("at most {} rules are allowed", kMostRules));
    for (std::size_t at = 0; at < care.pg_hba.size(); ++at) {
        Result<ClientRule> rule = parse_client_rule(care.pg_hba[at]);
        if (rule && rule->needs_bind_password() && care.ldap.bind_password_file.empty())
            rule = invalid("ldapbinddn requires a bind password in the section `ldap`");
        if (!rule) top.mistake("pg_hba", fmt::format("rule {}: {}", at + 1, rule.error().message));
    }
    for (const auto& [key, file] : {std::pair{"ldap.bind_password_file", &care.ldap.bind_password_file},
                                    {"ldap.ca_file", &care.ldap.ca_file}})
        if (!file->empty() && !file->starts_with('/'))
            top.mistake(key, "expected a path that begins with \"/\"");
}

}  // namespace pgherd
