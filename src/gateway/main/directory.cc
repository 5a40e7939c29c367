#include "gateway/main/directory.h"

#include <array>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <fmt/format.h>

#include "gateway/protocol/batch.h"
#include "lib/eventloop/call_on.h"
#include "lib/json/codec.h"
#include "postgres/sql/import_names.h"

namespace pgherd::gateway {
namespace {

constexpr Duration kReverseLookup = std::chrono::seconds(5);
constexpr SqlState kCharacterNotInRepertoire{"22021"};

constexpr std::string_view kRoleQuery =
    "SELECT extract(epoch FROM pg_conf_load_time()) AS loaded, (SELECT rolpassword FROM pg_authid WHERE "
    "rolname = $1 AND coalesce(rolvaliduntil >= now(), true)) AS password, {} AS imports";
constexpr const char* kRulesQuery =
    "SELECT type, to_json(database) AS databases, to_json(user_name) AS users, address, netmask, "
    "auth_method, "
    "options::text ~ 'clientcert=' AS needs_certificate, line_number, error, "
    "current_setting('server_version_num')::int >= 160000 AS has_patterns FROM pg_hba_file_rules";
// Being a superuser makes nobody a member here, as in pg_hba.conf.
constexpr const char* kMembershipsQuery =
    "WITH RECURSIVE roles AS (SELECT oid FROM pg_authid WHERE rolname = $1 UNION "
    "SELECT roleid FROM pg_auth_members, roles WHERE member = roles.oid) "
    "SELECT 'role' AS kind, rolname::text AS name FROM pg_authid JOIN roles USING (oid) "
    "UNION ALL SELECT 'user', token FROM unnest($3::text[]) token WHERE $1 ~ substr(token, 2) COLLATE \"C\" "
    "UNION ALL SELECT 'database', token FROM unnest($3::text[]) token WHERE $2 ~ substr(token, 2) COLLATE "
    "\"C\"";

std::vector<std::string> read_names(const std::string& json) {
    return from_json_as<std::vector<std::string>>(parse_json(json).value_or(Json()));
}

// As PostgreSQL does it: a name counts only if it also resolves to the address.
std::string confirmed_host_name(const std::string& address) {
    asio::io_context context;
    asio::ip::tcp::resolver resolver(context);
    boost::system::error_code error;
    const asio::ip::tcp::endpoint client(asio::ip::make_address(address, error), 0);
    for (const auto& reverse : resolver.resolve(client, error))
        for (const auto& forward : resolver.resolve(reverse.host_name(), "0", {}, error))
            if (forward.endpoint().address() == client.address()) return reverse.host_name();
    return {};
}

// The cause is in the gateway's log and in the status. It is not for clients that have not authenticated.
std::unexpected<Notice> cannot_check(const Error& error) {
    if (sql::refused_as_full(error))
        return refuse(errcode::kTooManyConnections, "sorry, too many clients already");
    if (is_outage(error)) return refuse(errcode::kConnectionFailure, "the server is unreachable");
    return refuse(errcode::kObjectNotInPrerequisiteState, "the gateway cannot look up users",
                  "The gateway's log has the cause. Connect to PostgreSQL directly meanwhile.");
}

}  // namespace

void Directory::look_up(Server server, Applicant applicant, std::function<void(Outcome<Account>)> done) {
    asio::co_spawn(loop_.context(), decide(std::move(server), std::move(applicant)),
                   [done = std::move(done)](const std::exception_ptr& bug, Outcome<Account> account) {
                       if (bug) std::rethrow_exception(bug);
                       done(std::move(account));
                   });
}

asio::awaitable<Outcome<Account>> Directory::decide(Server server, Applicant applicant) {
    auto& [startup, origin] = applicant;
    if (settings_.is_for_application()) {
        const auto user = settings_.users.find(startup.user);
        if (user == settings_.users.end()) co_return Account();
        co_return Account{.stored_password = user->second->verifier(), .password = user->second};
    }
    const std::shared_ptr<Desk> desk = desk_for(server);
    const Instant began = boottime_now();
    Result<Role> role = co_await read_role(*desk, startup.user, startup.database);
    Result<Memberships> memberships =
        role ? co_await read_memberships(*desk, *role->rules, startup) : std::unexpected(role.error());
    if (!memberships && memberships.error().sqlstate == kCharacterNotInRepertoire)
        co_return refuse(errcode::kInvalidAuthorizationSpecification,
                         "the user name or the database name is not valid in the server's encoding");
    note(*desk, began, memberships ? Status() : std::unexpected(memberships.error()));
    if (!memberships) co_return cannot_check(memberships.error());

    Outcome<Admission> admission = admit(*role->rules, from_, startup, *memberships, origin);
    if (admission == Admission::needs_host_name) {
        origin.host_name = co_await call_on(
            resolver_, [address = origin.address] { return confirmed_host_name(address); }, kReverseLookup);
        if (!origin.host_name)
            co_return refuse(errcode::kInvalidAuthorizationSpecification,
                             "could not resolve the client's address to a host name in time");
        admission = admit(*role->rules, from_, startup, *memberships, origin);
    }
    PGHERD_CO_CHECK(admission);
    co_return Account{std::move(role->stored_password), admission == Admission::scram_or_md5,
                      role->being_imported};
}

Async<Directory::Role> Directory::read_role(Desk& desk, std::string user, std::string database) {
    PGHERD_CO_TRY(
        const sql::Table found,
        co_await desk.session.query(fmt::format(kRoleQuery, sql::kHasImportNames), {std::move(user)}));
    if (found.at(0, "loaded") != desk.loaded)
        PGHERD_CO_CHECK(co_await read_rules(desk, found.at(0, "loaded")));
    Role role{found.at(0, "password"), desk.rules};
    if (found.at(0, "imports") != "t") co_return role;
    PGHERD_CO_TRY(const sql::Table imported,
                  co_await desk.session.query("SELECT WHERE " + sql::belongs_to_source("$1::text"),
                                              {std::move(database)}));
    role.being_imported = !imported.rows.empty();
    co_return role;
}

// The view shows the file, not the rules in effect. So it is read only when the server has reloaded, and a
// file with errors leaves the former rules in place, as it does in the server.
Async<void> Directory::read_rules(Desk& desk, std::string loaded) {
    PGHERD_CO_TRY(const sql::Table file, co_await desk.session.query(kRulesQuery));
    HbaRules rules;
    for (std::size_t row = 0; row < file.rows.size(); ++row) {
        const auto at = [&](std::string_view column) { return file.at(row, column); };
        if (!at("type").empty())
            rules.push_back({at("type"), read_names(at("databases")), read_names(at("users")), at("address"),
                             at("netmask"), at("auth_method"), at("needs_certificate") == "t"});
        else if (!desk.rules)
            co_return fail("pg_hba.conf has an error in line " + at("line_number") + ": " + at("error"));
    }
    if (!desk.rules || (!rules.empty() && rules.size() == file.rows.size()))
        desk.rules = std::make_shared<const HbaRules>(std::move(rules));
    desk.has_patterns = file.at(0, "has_patterns") == "t";
    desk.loaded = std::move(loaded);
    co_return Status();
}

Async<Memberships> Directory::read_memberships(Desk& desk, const HbaRules& rules, const Startup& startup) {
    Memberships memberships;
    const auto patterns = desk.has_patterns ? patterns_in(rules) : std::vector<std::string>();
    if (patterns.empty() && !mentions_groups(rules)) co_return memberships;
    PGHERD_CO_TRY(const sql::Table found,
                  co_await desk.session.query(kMembershipsQuery,
                                              {startup.user, startup.database, array_literal(patterns)}));
    for (std::size_t row = 0; row < found.rows.size(); ++row) {
        const std::string kind = found.at(row, "kind");
        auto& names = kind == "role"   ? memberships.roles
                      : kind == "user" ? memberships.user_patterns
                                       : memberships.database_patterns;
        names.insert(found.at(row, "name"));
    }
    co_return memberships;
}

Async<void> Directory::try_session(Desk& desk) {
    if (settings_.is_for_application())
        PGHERD_CO_CHECK(co_await desk.session.query("SELECT"));
    else
        PGHERD_CO_CHECK(co_await read_role(desk, "", ""));
    co_return Status();
}

Async<void> Directory::probe(Server server) {
    const std::shared_ptr<Desk> desk = desk_for(server);
    const Instant began = boottime_now();
    const Status outcome = co_await try_session(*desk);
    note(*desk, began, outcome);
    co_return outcome;
}

void Directory::note(Desk& desk, Instant began, const Status& outcome) {
    const char* what = settings_.is_for_application() ? "cannot log in: " : "cannot look up users: ";
    std::string trouble = outcome ? "" : what + outcome.error().message;
    const bool unreachable = !outcome && is_outage(outcome.error());
    const Instant since = unreachable ? std::min(desk.unreachable_since, began) : Instant::max();
    if (trouble == trouble_ && since == desk.unreachable_since) return;
    trouble_ = std::move(trouble);
    desk.unreachable_since = since;
    changed_();
}

Instant Directory::unreachable_since(const std::string& member) const {
    const auto desk = desks_.find(member);
    return desk == desks_.end() ? Instant::max() : desk->second->unreachable_since;
}

std::shared_ptr<Directory::Desk> Directory::desk_for(const Server& server) {
    std::shared_ptr<Desk>& desk = desks_[server.member];
    if (!desk || desk->session.server() != server)
        desk = std::make_shared<Desk>(Desk{OwnSession(server, settings_, logins_)});
    return desk;
}

std::shared_ptr<OwnSession> Directory::session_on(const Server& server) {
    const std::shared_ptr<Desk> desk = desk_for(server);
    return {desk, &desk->session};
}

void Directory::close_unused(const std::string& kept_member) {
    for (const auto& [member, desk] : desks_)
        if (!desk->session.take_use() && member != kept_member) desk->session.close();
}

}  // namespace pgherd::gateway
