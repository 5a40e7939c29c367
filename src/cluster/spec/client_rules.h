// The cluster spec's own rules for pg_hba.conf: the keys `pg_hba` and `ldap` of the section `pgherd`.
//
// One invalid line makes PostgreSQL ignore the whole file, and PgBouncer has to apply the rules to its own
// clients. So they are parsed here. Like access.h, this is read apart from the rest of the section.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/spec/care.h"
#include "lib/json/section.h"

namespace pgherd {

// All parts are as they were written, with their quotes.
struct ClientRule {
    std::string type;  // host, hostssl or hostnossl
    std::vector<std::string> databases;
    std::vector<std::string> users;
    std::string address;
    std::string method;
    std::map<std::string, std::string> options;

    std::string text() const;
    bool needs_bind_password() const { return options.contains("ldapbinddn"); }
    bool needs_certificate() const {
        return method == "cert" || options.contains("clientcert") || options.contains("clientname");
    }
    // Whether a role's password is enough to log in under this rule.
    bool admits_with_password() const;
    // Whether it names groups, patterns or hosts, which PgBouncer cannot evaluate.
    bool is_beyond_pgbouncer() const;
};

// An error does not quote options, because a user may have put a password there.
Result<ClientRule> parse_client_rule(std::string_view line);

// Whether a line of any pg_hba.conf has a database or a user in quotes that would be a keyword without them.
bool quotes_a_keyword(std::string_view line);

// `config`: the whole record. A rule that cannot be parsed rejects everybody.
std::vector<ClientRule> client_rules(const JsonObject& config);
LdapWish ldap_files(const JsonObject& config);

// The rules as PgBouncer can apply them. Where it cannot tell whether one matches, it admits fewer clients
// than PostgreSQL would. Their methods are md5 and reject, and their addresses are networks or `all`.
std::vector<ClientRule> rules_for_pgbouncer(const std::vector<ClientRule>& rules);
// The positions of the rules that make PgBouncer reject more clients than PostgreSQL would.
std::vector<std::size_t> rules_widened_for_pgbouncer(const std::vector<ClientRule>& rules);

// `top`: the section that has the key `pg_hba`.
void check_client_rules(const Care& care, const Section& top);

}  // namespace pgherd
